import { KvClientError } from "../errors.ts";
import type { Coordinator } from "./keys.ts";

/** A consumer's claim on one stream entry. */
export class Claim {
  readonly id: string;
  /** Whether the application has received the entry. Until then, it can be returned to the group. */
  isStarted = false;
  /** When the cluster last confirmed the claim, in monotonic milliseconds. */
  confirmedMs: number;
  /** Creates its signal only when that is read, so most entries do not pay for one. */
  readonly #loss = new AbortController();
  #isLost = false;

  constructor(id: string, nowMs: number) {
    this.id = id;
    this.confirmedMs = nowMs;
  }

  get isLost(): boolean {
    return this.#isLost;
  }

  get signal(): AbortSignal {
    return this.#loss.signal;
  }

  lose(reason: string): void {
    this.#isLost = true;
    this.#loss.abort(new KvClientError("ABORTED", `${reason}; stop working on the job`));
  }
}

/** Renews the claims on entries, and resolves with the IDs that the consumer no longer holds. */
type Renew = (ids: readonly string[], timeoutMs: number) => Promise<readonly string[]>;

/** The claims of one consumer, which it renews until their entries are finished or abandoned. */
export class Claims {
  readonly #client: Coordinator;
  readonly #takeOverMs: number;
  readonly #renewed = new Set<Claim>();
  /** When each entry was abandoned, by ID and oldest first. The application may still be working on it. */
  readonly #abandoned = new Map<string, number>();

  constructor(client: Coordinator, takeOverMs: number) {
    this.#client = client;
    this.#takeOverMs = takeOverMs;
  }

  /** The IDs of the entries that the application has received, and neither finished nor abandoned. */
  get running(): string[] {
    return [...this.#renewed].filter(({ isStarted }) => isStarted).map(({ id }) => id);
  }

  /** The IDs of the entries that must not be returned, because the application may be working on them. */
  get started(): string[] {
    return [...this.running, ...this.#abandoned.keys()];
  }

  hold(id: string): Claim {
    const claim = new Claim(id, this.#client.monotonicMs());
    this.#abandoned.delete(id);
    this.#renewed.add(claim);
    return claim;
  }

  finish(claim: Claim): void {
    this.#renewed.delete(claim);
    this.#abandoned.delete(claim.id);
  }

  /** Stops renewing a claim, so that its entry is delivered again unless it has been finished. */
  abandon(claim: Claim): void {
    if (this.#renewed.delete(claim)) this.#abandoned.set(claim.id, this.#client.monotonicMs());
  }

  /** Renews the claims three times per `takeOver`, until `end` is aborted. */
  async renewUntil(end: AbortSignal, renew: Renew): Promise<void> {
    const intervalMs = Math.min(Math.max(Math.ceil(this.#takeOverMs / 3), intervalMsMin), intervalMsMax);
    for (let startMs = this.#client.monotonicMs(); ; ) {
      await this.#client.until(startMs + intervalMs, end);
      if (end.aborted) break;
      startMs = this.#client.monotonicMs();
      this.#forgetAbandoned(startMs - 2 * this.#takeOverMs);
      if (this.#renewed.size > 0) await this.#renew(renew, startMs, Math.max(intervalMs, timeoutMsMin));
    }
    for (const claim of this.#renewed) claim.lose("the client was closed");
  }

  async #renew(renew: Renew, startMs: number, timeoutMs: number): Promise<void> {
    const claims = [...this.#renewed];
    const ids = claims.map(({ id }) => id);
    const lost = await renew(ids, timeoutMs).then(
      (found) => new Set(found),
      () => undefined,
    );
    const expiredMs = this.#client.monotonicMs() - this.#takeOverMs;
    for (const claim of claims.filter((one) => this.#renewed.has(one))) {
      if (lost?.has(claim.id)) claim.lose("the job was taken over by another worker, or deleted");
      else if (lost !== undefined) claim.confirmedMs = startMs;
      // An entry that has not started stays usable: a user without the permission for scripts never renews.
      else if (claim.isStarted && claim.confirmedMs < expiredMs) claim.lose("the claim could not be renewed");
    }
  }

  #forgetAbandoned(beforeMs: number): void {
    for (const [id, abandonedMs] of this.#abandoned) {
      if (abandonedMs >= beforeMs) return;
      this.#abandoned.delete(id);
    }
  }
}

/** The bounds of the time between renewals, for extreme values of `takeOver`. */
const intervalMsMin = 10;
const intervalMsMax = 60_000;
/** The minimum timeout of a renewal. */
const timeoutMsMin = 1_000;
