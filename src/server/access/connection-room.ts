import { limits } from "../../base/limits.ts";
import type { Settings } from "../../settings/settings.ts";

interface Server {
  readonly settings: Pick<Settings, "memoryBytes">;
  readonly parts: { readonly process: { residentBytes(): number } };
}

/**
 * Lowers a port's connection limit while the process is about to run out of memory. A connection with TLS or HTTP needs
 * several times `limits.clientBytes`.
 */
export class ConnectionRoom {
  readonly #server: Server;
  /** The most connections so far. That many always fit again, because the process keeps and reuses their memory. */
  #peak: number = limits.connectionsGuaranteed;

  constructor(server: Server) {
    this.#server = server;
  }

  /** Returns the limit that is in effect now. */
  limit(configured: number): number {
    if (configured <= this.#peak) return configured;
    const { settings, parts } = this.#server;
    const isFull = parts.process.residentBytes() > settings.memoryBytes * limits.containerRefuseShare;
    return isFull ? this.#peak : configured;
  }

  /** Returns whether a port with `count` connections may accept another one. */
  admits(count: number, configured: number): boolean {
    if (count >= (count < this.#peak ? configured : this.limit(configured))) return false;
    this.#peak = Math.max(this.#peak, count + 1);
    return true;
  }
}
