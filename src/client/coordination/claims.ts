import { KvClientError } from "../errors.ts";
import type { Coordinator } from "./keys.ts";

/** A consumer's claim on a stream entry that the application has received. */
export class Claim {
  readonly id: string;
  /** Whether the entry is being acknowledged, after which a renewal would report the claim as lost. */
  isFinishing = false;
  /** When the cluster last confirmed the claim, in monotonic milliseconds. */
  confirmedMs: number;
  /** Creates its signal only when that is read, so most entries do not pay for one. */
  readonly #loss = new AbortController();

  constructor(id: string, nowMs: number) {
    this.id = id;
    this.confirmedMs = nowMs;
  }

  get signal(): AbortSignal {
    return this.#loss.signal;
  }

  /** Tells the handler to stop. */
  abort(reason: KvClientError): void {
    this.#loss.abort(reason);
  }

  lose(reason: string): void {
    this.abort(new KvClientError("ABORTED", `${reason}; stop working on the job`));
  }
}

/** Renews the claims on entries, and resolves with the IDs that the consumer no longer holds. */
type Renew = (ids: readonly string[], timeoutMs: number) => Promise<readonly string[]>;

/** The claims of one consumer. A worker renews them until their entries are finished or abandoned. */
export class Claims {
  readonly #client: Coordinator;
  readonly #takeOverMs: number;
  readonly #held = new Set<Claim>();
  /** When each entry was abandoned, by ID and oldest first. The application may still be working on it. */
  readonly #abandoned = new Map<string, number>();
  /** Whether `started` lacks entries that were abandoned more than twice `takeOver` ago. */
  hasForgotten = false;

  constructor(client: Coordinator, takeOverMs: number) {
    this.#client = client;
    this.#takeOverMs = takeOverMs;
  }

  /** The IDs of the entries that the application has received, and neither finished nor abandoned. */
  get running(): string[] {
    return [...this.#held].map(({ id }) => id);
  }

  /** The IDs of the entries that must not be returned, because the application may be working on them. */
  get started(): string[] {
    return [...this.running, ...this.#abandoned.keys()];
  }

  add(id: string): Claim {
    const claim = new Claim(id, this.#client.monotonicMs());
    this.#forgetAbandoned(claim.confirmedMs - 2 * this.#takeOverMs);
    this.#abandoned.delete(id);
    this.#held.add(claim);
    return claim;
  }

  finish(claim: Claim): void {
    this.#held.delete(claim);
    this.#abandoned.delete(claim.id);
  }

  /** Stops renewing a claim, so that its entry is delivered again unless it has been finished. */
  abandon(claim: Claim): void {
    if (this.#held.delete(claim)) this.#abandoned.set(claim.id, this.#client.monotonicMs());
  }

  /** Renews the claims three times per `takeOver`, until `end` is aborted. */
  async renewUntil(end: AbortSignal, renew: Renew): Promise<void> {
    const intervalMs = Math.min(Math.max(Math.ceil(this.#takeOverMs / 3), intervalMsMin), intervalMsMax);
    for (let startMs = this.#client.monotonicMs(); ;) {
      await this.#client.until(startMs + intervalMs, end);
      if (end.aborted) break;
      startMs = this.#client.monotonicMs();
      if (this.#held.size > 0) await this.#renew(renew, startMs, Math.max(intervalMs, timeoutMsMin));
    }
    for (const claim of this.#held) claim.lose("the client was closed");
  }

  async #renew(renew: Renew, startMs: number, timeoutMs: number): Promise<void> {
    const claims = [...this.#held];
    const ids = claims.map(({ id }) => id);
    const lost = await renew(ids, timeoutMs).then(
      (found) => new Set(found),
      () => undefined,
    );
    const expiredMs = this.#client.monotonicMs() - this.#takeOverMs;
    for (const claim of claims.filter((one) => this.#held.has(one) && !one.isFinishing)) {
      if (lost?.has(claim.id)) claim.lose("the job was taken over by another worker, or deleted");
      else if (lost !== undefined) claim.confirmedMs = startMs;
      else if (claim.confirmedMs < expiredMs) claim.lose("the claim could not be renewed");
    }
  }

  #forgetAbandoned(beforeMs: number): void {
    for (const [id, abandonedMs] of this.#abandoned) {
      if (abandonedMs >= beforeMs) return;
      this.#abandoned.delete(id);
      this.hasForgotten = true;
    }
  }
}

/** The bounds of the time between renewals, for extreme values of `takeOver`. */
const intervalMsMin = 10;
const intervalMsMax = 60_000;
/** The minimum timeout of a renewal. */
const timeoutMsMin = 1_000;
