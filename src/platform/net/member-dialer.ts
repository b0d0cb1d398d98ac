import { formatAddress } from "../../base/address.ts";
import { limits } from "../../base/limits.ts";
import type { Logger } from "../logger.ts";
import { verificationFailure } from "./certificate-checks.ts";
import type { MemberCertificates } from "./certificates.ts";
import { type MemberNames, NotAMemberError } from "./member-names.ts";
import type { ConnectHandler, ConnectOptions, Dialer, DialledStream } from "./net-connect.ts";
import type { MemberVerification } from "./tls-port.ts";

/** Whether members connect to each other with TLS. "optional" means if the other member supports it. */
export type MemberTlsMode = "no" | "optional" | "yes";

/** The ALPN protocol with which a member requests the peer certificate instead of the fallback. */
const peerProtocol = "kvorum-peer";
/** The beginning of the line with which a member rejects a certificate after the handshake. */
const rejectionPrefix = "REFUSED this node's TLS certificate was rejected";

/** Returns the checks of members' certificates, which log each rejection. */
export function memberVerification(names: MemberNames, logger: Logger): MemberVerification {
  return {
    refusalOf: (certificate, host) => names.refusalOf(certificate, host),
    rejected(address, reason) {
      logger.error(`rejected the TLS certificate of ${address}: ${reason}`);
      // The returned line is sent to the rejected peer, which logs it.
      return `${rejectionPrefix}: ${reason}\n`;
    },
    handshakeFailed(address, { code, message }, elapsedMs) {
      // A member rejects a certificate as soon as it has received it.
      const cause =
        elapsedMs < limits.peerGreetingMsMax / 2
          ? "it rejected this node's certificate; see its log"
          : "it timed out; check the load of both nodes and the network";
      const reason =
        code === "ECONNRESET" ? `it closed the connection, probably because ${cause}` : (code ?? message);
      logger.info(`the TLS handshake with ${address} failed: ${reason}`);
    },
  };
}

/**
 * Connects to other members with TLS. A certificate with a member name is not checked against the address,
 * because a member's address may change.
 */
export class MemberDialer implements Dialer {
  /** Applies to new connections. */
  mode: MemberTlsMode;
  readonly #dialer: Dialer;
  readonly #certificates: MemberCertificates;
  readonly #terms: MemberVerification;
  /** Addresses of members whose last TLS handshake failed. The next attempt is made without TLS. */
  readonly #withoutTls: Set<string> = new Set();
  /** Addresses at which either side has rejected a peer certificate. The fallback is used until it fails too. */
  readonly #withFallback: Set<string> = new Set();

  constructor(
    dialer: Dialer,
    certificates: MemberCertificates,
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
    const fallback = this.#withFallback.has(peerAddress) ? this.#certificates.fallback : undefined;
    const tls: ConnectOptions["tls"] = {
      ...(fallback ?? { ...this.#certificates.options, ALPNProtocols: [peerProtocol] }),
      checkServerIdentity: (host, certificate) => this.#terms.refusalOf(certificate, host),
    };
    const switchCertificate = (): void => {
      if (fallback === undefined) this.#withFallback.add(peerAddress);
      else this.#withFallback.delete(peerAddress);
    };
    const handler = new Attempt(options.handler, switchCertificate, (error) => {
      const reason =
        error instanceof NotAMemberError ? error.message : verificationFailure(error?.code ?? "");
      if (reason !== undefined) this.#terms.rejected(peerAddress, reason);
      if (reason !== undefined || fallback !== undefined) switchCertificate();
      if (this.mode === "optional") this.#withoutTls.add(peerAddress);
    });
    return this.#dialer.connect({ ...options, tls, handler });
  }
}

/** Forwards the events of a connection, and reports if the handshake fails or this node's certificate is rejected. */
class Attempt implements ConnectHandler {
  readonly #handler: ConnectHandler;
  readonly #rejected: () => void;
  readonly #failed: (error: NodeJS.ErrnoException | undefined) => void;
  #isConnected = false;
  #hasReceived = false;

  constructor(
    handler: ConnectHandler,
    rejected: () => void,
    failed: (error: NodeJS.ErrnoException | undefined) => void,
  ) {
    this.#handler = handler;
    this.#rejected = rejected;
    this.#failed = failed;
  }

  connected(): void {
    this.#isConnected = true;
    this.#handler.connected();
  }

  received(buffer: Buffer, length: number): boolean {
    if (!this.#hasReceived && buffer.toString("latin1", 0, length).startsWith(rejectionPrefix))
      this.#rejected();
    this.#hasReceived = true;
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
