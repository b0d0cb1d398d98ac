import { formatAddress } from "../../base/address.ts";
import type { Logger } from "../logger.ts";
import { verificationFailure } from "./certificate-checks.ts";
import type { Certificates } from "./certificates.ts";
import { type MemberNames, NotAMemberError } from "./member-names.ts";
import type { ConnectHandler, ConnectOptions, Dialer, DialledStream } from "./net-connect.ts";
import type { MemberVerification } from "./tls-port.ts";

/** Whether members connect to each other with TLS. "optional" means if the other member supports it. */
export type MemberTlsMode = "no" | "optional" | "yes";

/** Returns the checks of members' certificates, which log each rejection. */
export function memberVerification(names: MemberNames, logger: Logger): MemberVerification {
  return {
    refusalOf: (certificate) => names.refusalOf(certificate),
    rejected(address, reason) {
      logger.error(`rejected the TLS certificate of ${address}: ${reason}`);
      // The returned line is sent to the rejected peer, which logs it even if it runs an earlier release.
      return `REFUSED this node's TLS certificate was rejected: ${reason}\n`;
    },
    handshakeFailed(address, { code, message }) {
      const reason =
        code === "ECONNRESET"
          ? "it closed the connection, probably because it rejected this node's certificate; see its log"
          : (code ?? message);
      logger.info(`the TLS handshake with ${address} failed: ${reason}`);
    },
  };
}

/**
 * Connects to other members with TLS. Certificates are not checked against the address, because a member's
 * address may change.
 */
export class MemberDialer implements Dialer {
  /** Applies to new connections. */
  mode: MemberTlsMode;
  readonly #dialer: Dialer;
  readonly #certificates: Pick<Certificates, "options">;
  readonly #terms: MemberVerification;
  /** Addresses of members whose last TLS handshake failed. The next attempt is made without TLS. */
  readonly #withoutTls: Set<string> = new Set();

  constructor(
    dialer: Dialer,
    certificates: Pick<Certificates, "options">,
    terms: MemberVerification,
    mode: MemberTlsMode,
  ) {
    this.#terms = terms;
    this.#dialer = dialer;
    this.#certificates = certificates;
    this.mode = mode;
  }

  connect(options: ConnectOptions): DialledStream {
    const peerAddress = formatAddress(options);
    const fallsBack = this.#withoutTls.delete(peerAddress) && this.mode === "optional";
    if (fallsBack || this.mode === "no") return this.#dialer.connect(options);
    const tls: ConnectOptions["tls"] = {
      ...this.#certificates.options,
      checkServerIdentity: (_host, certificate) => this.#terms.refusalOf(certificate),
    };
    const handler = new Attempt(options.handler, (error) => {
      const reason =
        error instanceof NotAMemberError ? error.message : verificationFailure(error?.code ?? "");
      if (reason !== undefined) this.#terms.rejected(peerAddress, reason);
      if (this.mode === "optional") this.#withoutTls.add(peerAddress);
    });
    return this.#dialer.connect({ ...options, tls, handler });
  }
}

/** Forwards the events of a connection, and reports if it closes before the handshake is complete. */
class Attempt implements ConnectHandler {
  readonly #handler: ConnectHandler;
  readonly #failed: (error: NodeJS.ErrnoException | undefined) => void;
  #isConnected = false;

  constructor(handler: ConnectHandler, failed: (error: NodeJS.ErrnoException | undefined) => void) {
    this.#handler = handler;
    this.#failed = failed;
  }

  connected(): void {
    this.#isConnected = true;
    this.#handler.connected();
  }

  received(buffer: Buffer, length: number): boolean {
    return this.#handler.received(buffer, length);
  }

  drained(): void {
    this.#handler.drained();
  }

  ended(): void {
    this.#handler.ended();
  }

  closed(error: Error | undefined): void {
    if (!this.#isConnected) this.#failed(error);
    this.#handler.closed(error);
  }
}
