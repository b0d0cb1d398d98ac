import { type Address, formatAddress } from "../../base/address.ts";
import type { Net } from "../../platform/net/net.ts";

/** An address that a node listens on, with the flag that sets it. */
export interface OpenPort extends Address {
  readonly flag: string;
}

/** The beginning of a banner's sentence about each service, by flag. */
const subjects: Readonly<Record<string, string>> = {
  "--listen": "Redis clients can also connect",
  "--cluster-client-listen": "If the cluster is split, Redis Cluster clients connect",
  "--etcd-listen": "The etcd API is",
  "--sentinel-listen": "The Sentinel API is",
  "--rest-listen": "The REST API is",
  "--http-listen": "The dashboard, /metrics, /healthz and /readyz are",
  "--metrics-listen": "/metrics and /health are",
  "--peer-listen": "Members connect",
};

/** Returns a Net that keeps `open` equal to the TCP ports on which it listens. */
export function recordingPorts(net: Net, open: Set<OpenPort>): Net {
  return {
    ...net,
    async listen(options) {
      const listener = await net.listen(options);
      const { host, flag = "" } = options;
      const port = { flag: flag in subjects ? flag : "--listen", host, port: listener.port };
      open.add(port);
      const close = (): Promise<void> => {
        open.delete(port);
        return listener.close();
      };
      return { ...listener, close };
    },
  };
}

/**
 * Returns a banner's lines about `ports`, each after a line break. `shown` are the client addresses that the banner has
 * elsewhere. They are left out, and so is the host of the first.
 */
export function portLines(ports: Iterable<OpenPort>, shown: readonly Address[]): string {
  const known = shown.map(formatAddress);
  const others = [...ports].filter((one) => !known.includes(formatAddress(one)));
  const lines = Object.entries(subjects).map(([flag, subject]) => {
    const own = others.filter((one) => one.flag === flag);
    const places = [...new Set(own.map(({ host }) => host))].map((host) => {
      const numbers = own.filter((one) => one.host === host).map(({ port }) => port);
      return `${rangesText(numbers)}${host === shown[0]?.host ? "" : ` of ${host}`}`;
    });
    return own.length === 0 ? "" : `\n${subject} at ${places.join(" and ")}.`;
  });
  return lines.join("");
}

/** Returns the log message about `ports`, such as "listening on 127.0.0.1:6379 (listen), 127.0.0.1:8079 (rest-listen)". */
export function portsMessage(ports: Iterable<OpenPort>): string {
  return `listening on ${[...ports].map((one) => `${formatAddress(one)} (${one.flag.slice(2)})`).join(", ")}`;
}

/** Returns a text such as "port 1" or "ports 1 to 3, 7". */
function rangesText(ports: number[]): string {
  ports.sort((a, b) => a - b);
  const firsts = ports.filter((port) => !ports.includes(port - 1));
  const lasts = ports.filter((port) => !ports.includes(port + 1));
  const ranges = firsts.map((first, at) => (first === lasts[at] ? first : `${first} to ${lasts[at]}`));
  return `${ports.length === 1 ? "port" : "ports"} ${ranges.join(", ")}`;
}
