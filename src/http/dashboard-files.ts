import { formatAddress } from "../base/address.ts";
import { topologyOf } from "../server/cluster/topology.ts";
import type { ServerContext } from "../server/context.ts";
import { readDashboardAsset } from "./dashboard-assets.ts";

const files: Readonly<Record<string, { readonly name: string; readonly type: string }>> = {
  "/": { name: "index.html", type: "text/html; charset=utf-8" },
  "/page.js": { name: "page.js", type: "text/javascript; charset=utf-8" },
  "/page.css": { name: "page.css", type: "text/css; charset=utf-8" },
};

const read = new Map<string, string>();

/**
 * Returns the dashboard file for a URL path, or undefined if there is none. Files are cached after the first
 * read. Throws `KvorumError` if the dashboard has not been built.
 */
export function dashboardFile(path: string): { readonly type: string; readonly text: string } | undefined {
  const file = Object.hasOwn(files, path) ? files[path] : undefined;
  if (file === undefined) return undefined;
  const text = read.get(path) ?? readDashboardAsset(file.name);
  read.set(path, text);
  return { type: file.type, text };
}

/** Returns the HTTP addresses of the other members. They are no secret, because `dashboardHeaders` lists them too. */
export function otherDashboards(server: ServerContext): string[] {
  const others = topologyOf(server)?.members.filter(({ id }) => id !== server.parts.nodeId) ?? [];
  return others.flatMap(({ http }) => (http === undefined ? [] : formatAddress(http)));
}

/**
 * Returns the dashboard's security headers. The content security policy allows only its own scripts and
 * connections to cluster members, so data stored in a key can neither inject code nor send anything
 * elsewhere.
 */
export function dashboardHeaders(server: ServerContext): Record<string, string> {
  const members = topologyOf(server)?.members ?? [];
  const others = members.flatMap(({ http }) =>
    http === undefined || http.host.includes(":") ? [] : [formatAddress(http)],
  );
  const policy = [
    "default-src 'none'",
    "script-src 'self'",
    "style-src 'self'",
    "img-src data:",
    `connect-src ${["'self'", ...others].join(" ")}`,
    "base-uri 'none'",
    "form-action 'none'",
    "frame-ancestors 'none'",
  ];
  return {
    "content-security-policy": policy.join("; "),
    "referrer-policy": "no-referrer",
    "x-content-type-options": "nosniff",
    "cross-origin-opener-policy": "same-origin",
  };
}
