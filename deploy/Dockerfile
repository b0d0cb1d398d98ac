# docker build -f deploy/Dockerfile -t kvorum .
FROM node:26-alpine AS build
WORKDIR /source
COPY . .
# The tarball omits the V8 code cache, which fits only the Node.js that has built it. Both stages have that Node.js.
RUN npm ci --no-audit --no-fund && mkdir /package && npm pack --ignore-scripts --pack-destination /package \
  && mkdir /app && npm install --prefix /app --omit=dev --no-audit --no-fund /package/*.tgz \
  && cp dist/cli/*.cache /app/node_modules/kvorum/dist/cli

FROM node:26-alpine
COPY --from=build /app /app
RUN ln -s /app/node_modules/.bin/kvorum /usr/local/bin/kvorum && mkdir /data && chown 1000:1000 /data
# The user "node". Kubernetes can verify runAsNonRoot only for a numeric ID.
USER 1000:1000
WORKDIR /data
VOLUME /data
# Flags, other variables and configuration files take precedence over these defaults.
# [::] accepts IPv4 and IPv6 connections, and works without IPv6 too.
ENV NODE_ENV=production \
  KVORUM_DEFAULT_DATA=/data \
  KVORUM_DEFAULT_LISTEN=[::]:6379 \
  KVORUM_DEFAULT_PEER_LISTEN=[::]:16379 \
  KVORUM_DEFAULT_ETCD_LISTEN=[::]:2379 \
  KVORUM_DEFAULT_HTTP_LISTEN=[::]:8379
EXPOSE 6379 16379 2379 8379
# The wget of BusyBox ignores no_proxy. An empty KVORUM_HTTP_LISTEN disables the port, and thus the check.
HEALTHCHECK --start-period=30s CMD test -z "${KVORUM_HTTP_LISTEN-default}" || wget -Y off -qO /dev/null http://127.0.0.1:8379/healthz
ENTRYPOINT ["kvorum"]
CMD ["start"]
