import { limits } from "../../base/limits.ts";
import type { Clock } from "../clock.ts";
import { requestContainerKeys } from "./container.ts";
import { containerUrl, stsUrl } from "./endpoints.ts";
import type { S3Access, S3Keys } from "./location.ts";
import { assumeRole } from "./sts.ts";
import type { TemporaryKeys } from "./temporary-keys.ts";

/** Supplies the keys that sign S3 requests. */
export interface Credentials {
  keys(): Promise<S3Keys>;
  /** Discards keys that the server has rejected. Returns whether others can be requested. */
  discard(keys: S3Keys): boolean;
}

/** `signal` aborts requests for temporary keys. Throws `KvorumError` if their endpoint is invalid. */
export function credentialsOf(
  { identity, region }: S3Access,
  clock: Clock,
  signal: AbortSignal,
): Credentials {
  if ("keyId" in identity) return { keys: async () => identity, discard: () => false };
  if ("fullUri" in identity) {
    const url = containerUrl(identity.relativeUri, identity.fullUri);
    return new RefreshingCredentials(() => requestContainerKeys(url, identity, signal), clock);
  }
  const url = stsUrl(identity.endpoint, region);
  return new RefreshingCredentials(() => assumeRole(url, identity, signal), clock);
}

/** Caches temporary keys, and replaces them when they are used shortly before their expiry. */
class RefreshingCredentials implements Credentials {
  readonly #request: () => Promise<TemporaryKeys>;
  readonly #clock: Clock;
  #keys: TemporaryKeys | undefined;
  #refreshAtMs = 0;
  /** The refresh in progress, which concurrent requests share. */
  #refreshing: Promise<S3Keys> | undefined;

  constructor(request: () => Promise<TemporaryKeys>, clock: Clock) {
    this.#request = request;
    this.#clock = clock;
  }

  async keys(): Promise<S3Keys> {
    if (this.#keys !== undefined && this.#clock.wallMs() < this.#refreshAtMs) return this.#keys;
    this.#refreshing ??= this.#refresh().finally(() => {
      this.#refreshing = undefined;
    });
    return this.#refreshing;
  }

  discard(keys: S3Keys): boolean {
    if (keys === this.#keys) this.#keys = undefined;
    return true;
  }

  async #refresh(): Promise<S3Keys> {
    try {
      this.#keys = await this.#request();
      const { expiresAtMs } = this.#keys;
      const halfwayMs = (this.#clock.wallMs() + expiresAtMs) / 2;
      this.#refreshAtMs = Math.max(halfwayMs, expiresAtMs - limits.stsRefreshMarginMs);
    } catch (error) {
      // The previous keys bridge an outage of the service until they expire.
      const nowMs = this.#clock.wallMs();
      if (this.#keys === undefined || nowMs >= this.#keys.expiresAtMs) throw error;
      this.#refreshAtMs = Math.min(nowMs + limits.stsRetryMs, this.#keys.expiresAtMs);
    }
    return this.#keys;
  }
}
