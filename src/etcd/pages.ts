import { accessOf, loginChallenge } from "../server/access/http-login.ts";
import { etcdHealth, unreadiness } from "../server/cluster/readiness.ts";
import type { ServerContext } from "../server/context.ts";
import type { Page, Pages } from "./gateway/gateway.ts";
import { etcdClusterVersion, etcdVersion } from "./version.ts";

/** Returns the HTTP monitoring endpoints of the etcd port. `metrics` renders the text of /metrics. */
export function pagesOf(server: ServerContext, metrics: () => string): Pages {
  return {
    "/version": () => json(200, { etcdserver: etcdVersion, etcdcluster: etcdClusterVersion }),
    "/health": () => ({ ...etcdHealth(server), type: "application/json" }),
    "/livez": () => ({ type: "text/plain; charset=utf-8", text: "ok\n" }),
    "/readyz": () => {
      const reason = unreadiness(server);
      const text = reason === "" ? "ok\n" : `${reason}\n`;
      return { status: reason === "" ? 200 : 503, type: "text/plain; charset=utf-8", text };
    },
    "/metrics": async (request, client) => {
      const access = await accessOf(server, request, client.stream!);
      if (access !== "allowed") return { ...metricsDenied, status: access === "unknown" ? 401 : 403 };
      client.isUnauthenticated = false;
      return { type: "text/plain; version=0.0.4; charset=utf-8", text: metrics() };
    },
  };
}

const metricsDenied: Page = {
  type: "text/plain; charset=utf-8",
  text: "log in as a user who may use INFO\n",
  headers: loginChallenge,
};

function json(status: number, value: object): Page {
  return { status, type: "application/json", text: JSON.stringify(value) };
}
