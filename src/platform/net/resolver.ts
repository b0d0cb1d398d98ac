import dns, { type LookupOptions } from "node:dns";
import type { LookupFunction } from "node:net";

/** The arguments of the callback of `dns.lookup`. */
export type LookupResult = Parameters<Parameters<LookupFunction>[2]>;

/** Calls getaddrinfo, the resolver of the operating system. A call cannot be canceled. */
export interface Resolver {
  /** The number of calls that run at a time. Further calls wait for one of them to end. */
  readonly callsMax: number;
  /** Like `dns.lookup`. Never rejects. */
  lookup(name: string, options: LookupOptions): Promise<LookupResult>;
}

/** Calls getaddrinfo in the thread pool of this process, which cannot exit until all calls have returned. */
export const inProcessResolver: Resolver = {
  // libuv gives getaddrinfo half of its threads, of which there are four by default.
  callsMax: 2,
  lookup: (name, options) =>
    new Promise<LookupResult>((resolve) => dns.lookup(name, options, (...result) => resolve(result))).catch(
      (error: Error): LookupResult => [error, []],
    ),
};

/** Returns an error like those of `dns.lookup`, since applications may match its properties. */
export function lookupError(hostname: string, code: string): Error {
  const syscall = "getaddrinfo";
  return Object.assign(new Error(`${syscall} ${code} ${hostname}`), { code, syscall, hostname });
}
