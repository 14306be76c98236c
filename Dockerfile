ARG NODE_IMAGE=node:26-slim

FROM ${NODE_IMAGE} AS build
WORKDIR /app
COPY package.json package-lock.json ./
RUN npm ci --no-audit --no-fund
# .dockerignore lists the files that this copies.
COPY . .
# Skips the prebuild script, which would install the dependencies again.
RUN npm run build --ignore-scripts
RUN npm prune --omit=dev --no-audit --no-fund

FROM ${NODE_IMAGE}
# The health check uses curl, because starting Node for each check would cost more CPU than an idle server does.
RUN apt-get update && apt-get install -y --no-install-recommends curl && rm -rf /var/lib/apt/lists/*
ENV NODE_ENV=production
WORKDIR /app
COPY --from=build /app/node_modules ./node_modules
COPY --from=build /app/dist ./dist
COPY package.json LICENSE ./
COPY examples/queues.json ./examples/
COPY examples/cards/rules.js ./examples/cards/
# Help and error messages refer to these pages.
COPY docs ./docs
RUN chmod +x dist/cli/main.js && ln -s /app/dist/cli/main.js /usr/local/bin/gamemesh
# With STORAGE=embedded, mount a volume here. Everything else belongs to root, so the server cannot modify its own code.
RUN mkdir data && chown node:node data
USER node
EXPOSE 8080
HEALTHCHECK --interval=10s --timeout=5s --start-period=60s \
  CMD curl -fsS --noproxy localhost http://localhost:${PORT:-8080}/health
ENTRYPOINT ["gamemesh"]
CMD ["serve"]
