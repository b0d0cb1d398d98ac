import { Resolver } from "node:dns/promises";
import { networkInterfaces } from "node:os";
import type { Timer } from "../../clock.ts";
import { realTimeout } from "../../real-time.ts";
import type { LookupPlan } from "./resolver-config.ts";

/** The addresses of a name, or the code with which getaddrinfo would fail. */
export type SearchResult = readonly string[] | "ENOTFOUND" | "EAI_AGAIN";

/**
 * How long a name server may be silent before the next one is queried too. The C library waits for its whole
 * timeout, which by default is longer than a connection attempt.
 */
const nextServerMs = 1_000;
/** How long the answer for one address family waits for the other. Some servers never answer AAAA queries. */
const otherFamilyMs = 500;

/** Queries DNS for the candidates of a plan. It runs on the event loop, and uses no thread. */
export class DnsSearch {
  readonly result: Promise<SearchResult>;
  readonly #plan: LookupPlan;
  readonly #pending: Timer[] = [];
  #isOver = false;

  constructor(plan: LookupPlan) {
    this.#plan = plan;
    this.result = this.#searchAllServers().finally(() => this.cancel());
  }

  /** Ends all queries, so that they do not keep the process alive. */
  cancel(): void {
    this.#isOver = true;
    for (const pending of this.#pending.splice(0)) pending.cancel();
  }

  #searchAllServers(): Promise<SearchResult> {
    return new Promise((resolve, reject) => {
      const first = this.#newResolver();
      const servers = first.getServers();
      const searchFrom = async (index: number): Promise<SearchResult> => {
        const resolver = this.#newResolver();
        resolver.setServers([...servers.slice(index), ...servers.slice(0, index)]);
        return this.#search(resolver);
      };
      this.#search(first).then(resolve, reject);
      for (let index = 1; index < servers.length; index++)
        this.#pending.push(realTimeout(index * nextServerMs, () => searchFrom(index).then(resolve, reject)));
    });
  }

  /** A new resolver reads the current name servers, and has no cached answers. */
  #newResolver(): Resolver {
    const resolver = new Resolver({ timeout: this.#plan.timeoutMs, tries: this.#plan.attempts });
    this.#pending.push(resolver);
    return resolver;
  }

  async #search(resolver: Resolver): Promise<SearchResult> {
    let failure: SearchResult = "ENOTFOUND";
    for (const name of this.#plan.candidates) {
      if (this.#isOver) break;
      const answers = await queryBothFamilies(resolver, name);
      const addresses = answers.flatMap((answer) => (typeof answer === "string" ? [] : answer));
      if (addresses.length > 0) return addresses;
      if (answers.some((code) => typeof code === "string" && !absentCodes.includes(code)))
        failure = "EAI_AGAIN";
    }
    return failure;
  }
}

/** The error codes of c-ares which mean that a name has no address, and that a retry would not help. */
const absentCodes: readonly string[] = ["ENOTFOUND", "ENODATA", "EBADNAME"];

/** The addresses of one family, or an error code of c-ares. */
type Answer = readonly string[] | string;

/** Resolves with both answers, or with one if it suffices and the other is late. */
async function queryBothFamilies(resolver: Resolver, name: string): Promise<Answer[]> {
  const [ipv4, ipv6] = [resolver.resolve4(name), resolver.resolve6(name)].map(
    (query): Promise<Answer> => query.catch(({ code }: NodeJS.ErrnoException) => code!),
  ) as [Promise<Answer>, Promise<Answer>];
  const isIpv4First = await Promise.race([ipv4.then(() => true), ipv6.then(() => false)]);
  const [first, other] = isIpv4First ? [await ipv4, ipv6] : [await ipv6, ipv4];
  // A name that does not exist has no records of any type, but some servers also claim this of a missing AAAA record.
  const suffices = typeof first !== "string" || (isIpv4First && first === "ENOTFOUND");
  if (!suffices) return [first, await other];
  if (isIpv4First && !hasIpv6Address()) return [first];
  return new Promise((resolve) => {
    const timer = realTimeout(otherFamilyMs, () => resolve([first]));
    void other.then((second) => resolve([first, second])).finally(() => timer.cancel());
  });
}

/** Whether this machine has an IPv6 address that is not link-local, apart from ::1. */
export function hasIpv6Address(): boolean {
  try {
    return Object.values(networkInterfaces())
      .flatMap((addresses) => addresses ?? [])
      .some(({ family, address, scopeid }) => family === "IPv6" && address !== "::1" && !scopeid);
  } catch {
    // Some sandboxes forbid listing the interfaces.
    return false;
  }
}
