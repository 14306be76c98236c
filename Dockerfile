# The official image of the Node line that package.json pins for development.
ARG NODE_IMAGE=node:26-slim

FROM ${NODE_IMAGE} AS build
WORKDIR /app
COPY package.json package-lock.json ./
RUN npm ci --no-audit --no-fund
COPY tsconfig.json tsconfig.build.json ./
COPY scripts/build-web.js ./scripts/
COPY src ./src
COPY web ./web
# Without the set-up of a clone, which would install everything again.
RUN npm run build --ignore-scripts

FROM ${NODE_IMAGE} AS dependencies
WORKDIR /app
COPY package.json package-lock.json ./
RUN npm ci --omit=dev --no-audit --no-fund && npm cache clean --force

FROM ${NODE_IMAGE}
ENV NODE_ENV=production
WORKDIR /app
# For STORAGE=embedded: mount a volume here. Everything else belongs to root, so the server cannot change itself.
RUN mkdir data && chown node:node data
COPY package.json LICENSE ./
COPY --from=dependencies /app/node_modules ./node_modules
COPY --from=build /app/dist ./dist
USER node
EXPOSE 8080
HEALTHCHECK --interval=5s --timeout=5s --start-period=60s --retries=3 \
  CMD ["node", "-e", "fetch('http://127.0.0.1:' + (process.env.PORT || 8080) + '/health').then((answer) => process.exit(answer.ok ? 0 : 1), () => process.exit(1))"]
# Exec form: the server itself is process 1 and gets SIGTERM.
# The V8 flags are explained in src/cli/v8-flags.ts.
ENTRYPOINT ["node", "--no-allocation-site-pretenuring", "--memory-reducer-delay-ms=300000", "--gc-memory-reducer-start-delay-ms=300000", "dist/cli/main.js"]
CMD ["serve"]
