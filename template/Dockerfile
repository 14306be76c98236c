FROM node:26-slim AS build
WORKDIR /app
COPY package.json package-lock.json ./
COPY vendor ./vendor
RUN npm ci --no-audit --no-fund
COPY . .
RUN npm run build && npm prune --omit=dev

FROM node:26-slim
# The health check uses curl, because starting Node for each check would cost more CPU than an idle server does.
RUN apt-get update && apt-get install -y --no-install-recommends curl && rm -rf /var/lib/apt/lists/*
WORKDIR /app
# The store has its own folder in the volume, so that a backup or an export can sit next to it.
ENV NODE_ENV=production DATA_DIR=/data/store PATH=/app/node_modules/.bin:$PATH
RUN mkdir /data && chown node:node /data
# The files belong to root, so the server cannot modify its own code.
COPY --from=build /app ./
USER node
EXPOSE 8080
HEALTHCHECK --start-period=60s CMD curl -fsS --noproxy localhost http://localhost:${PORT:-8080}/health
CMD ["node", "--import", "gamemesh/register", "server.ts"]
