import dns, { type LookupAddress } from "node:dns";
import { existsSync, readFileSync } from "node:fs";
import { isIP, type LookupFunction } from "node:net";
import { hostname } from "node:os";
import { systemClock, type Timer } from "../../clock.ts";
import { realImmediate } from "../../real-time.ts";
import { DnsSearch, hasIpv6Address, type SearchResult } from "./dns-search.ts";
import { type LookupPlan, planLookup } from "./resolver-config.ts";
import { type LookupCallback, SystemLookups } from "./system-lookup.ts";

const systemLookups: SystemLookups = new SystemLookups(systemClock);

/** Resolves the host name of one outgoing connection, so that a slow name delays no other. See README.md. */
export class HostLookup {
  #pending: Timer | undefined;

  /** The `lookup` option of `net.connect` and `http.request`. */
  readonly lookup: LookupFunction = (host, options, callback) => {
    const end: LookupCallback = (...result) => {
      if (this.#pending === undefined) return;
      this.#pending = undefined;
      callback(...result);
    };
    // A caller that tries only one address depends on the exact order of the C library.
    const plan = options.all ? systemPlan(host) : undefined;
    const work = plan === undefined ? systemLookups.lookup(host, options, end) : execute(host, plan, end);
    this.#pending = {
      cancel() {
        work.cancel();
        end(lookupError(host, "EAI_CANCELED"), []);
      },
    };
  };

  get isRunning(): boolean {
    return this.#pending !== undefined;
  }

  /** Fails the lookup if it is still running. Call it when the connection closes. */
  cancel(): void {
    this.#pending?.cancel();
  }
}

/** Returns how to resolve `host` without getaddrinfo, or undefined if only getaddrinfo knows the result. */
function systemPlan(host: string): LookupPlan | undefined {
  const { LOCALDOMAIN, RES_OPTIONS, HOSTALIASES } = process.env;
  if (process.platform !== "linux" || (LOCALDOMAIN ?? RES_OPTIONS ?? HOSTALIASES) !== undefined)
    return undefined;
  // Applications replace `dns.lookup` to cache or redirect names, and other runtimes have their own.
  if (!String(dns.lookup).includes("GetAddrInfoReqWrap")) return undefined;
  const readOptional = (path: string): string => (existsSync(path) ? readFileSync(path, "latin1") : "");
  try {
    // The files are read synchronously, because a stalled data disk can occupy all threads.
    return planLookup(host, {
      nsswitch: readOptional("/etc/nsswitch.conf"),
      hosts: readOptional("/etc/hosts"),
      resolv: readFileSync("/etc/resolv.conf", "latin1"),
      hostname: hostname(),
    });
  } catch {
    // The permission model of Node.js can forbid reading the files.
    return undefined;
  }
}

function execute(host: string, plan: LookupPlan, callback: LookupCallback): Timer {
  const report = (result: SearchResult): void =>
    typeof result === "string" ? callback(lookupError(host, result), []) : callback(null, ordered(result));
  if (plan.listed.length > 0) {
    realImmediate(() => report(plan.listed));
    return { cancel() {} };
  }
  const search = new DnsSearch(plan);
  search.result.then(report, (error: Error) => callback(error, []));
  return search;
}

/** Puts the preferred family first. Node.js tries the other addresses if the first one fails. */
function ordered(found: readonly string[]): LookupAddress[] {
  const [ipv4 = [], ipv6 = []] = [4, 6].map((family) =>
    found.filter((address) => isIP(address) === family).map((address) => ({ address, family })),
  );
  const order = dns.getDefaultResultOrder();
  const prefersIpv6 = order === "ipv6first" || (order !== "ipv4first" && ipv6.length > 0 && hasIpv6Address());
  return prefersIpv6 ? [...ipv6, ...ipv4] : [...ipv4, ...ipv6];
}

/** Returns the error that `dns.lookup` reports for `code`, since applications may match it. */
function lookupError(hostname: string, code: string): Error {
  const syscall = "getaddrinfo";
  return Object.assign(new Error(`${syscall} ${code} ${hostname}`), { code, syscall, hostname });
}
