import { formatAddress } from "../base/address.ts";
import { limits } from "../base/limits.ts";
import type { Timer } from "../platform/clock.ts";
import type { Logger } from "../platform/logger.ts";
import { type CertificateFiles, Certificates } from "../platform/net/certificates.ts";
import { MemberNames } from "../platform/net/member-names.ts";
import type { Net } from "../platform/net/net.ts";
import type { ConnectHandler, ConnectOptions, Dialer, DialledStream } from "../platform/net/net-connect.ts";
import type { TlsFacts, TlsTerms } from "../platform/net/tls-port.ts";
import type { Platform } from "../platform/platform.ts";
import type { ServerSettings } from "../server/settings.ts";

/** The settings for TLS of a node that has a certificate. */
export interface TlsConfig {
  readonly files: CertificateFiles;
  /** Whether clients must show certificates. */
  readonly clients: TlsTerms["clients"];
  /** Which clients may connect without TLS. */
  readonly plain: TlsTerms["plain"];
  /** Whether members talk to each other with TLS; "optional": where the other one can. */
  readonly cluster: "no" | "optional" | "yes";
  /** Patterns for the names in the certificates of members; none: the name in this node's own. */
  readonly memberNames: readonly string[];
}

/** Renewed certificates are in force after this long at most. */
const refreshMs = 10_000;

/** Encrypts the connections of a node, by a certificate whose files it follows. */
export class NodeTls {
  /** For the ports of clients. */
  readonly net: Net;
  /** For connections between members. */
  readonly members: Pick<Platform, "net" | "dialer">;
  readonly facts: TlsFacts;
  readonly #timer: Timer;

  /** Throws KvorumError if the certificate cannot be used. */
  constructor(
    { files, clients, plain, cluster, memberNames }: TlsConfig,
    { loginMsMax, maxclientsPerAddress }: Pick<ServerSettings, "loginMsMax" | "maxclientsPerAddress">,
    { net, dialer, clock }: Platform,
    logger: Logger,
  ) {
    const certificates = new Certificates(files);
    const handshakeMsMax = limits.tlsHandshakeMsMax;
    this.facts = { certificates, refusals: { handshake: 0, plain: 0, address: 0 } };
    this.net = withTls(net, {
      ...this.facts,
      clients,
      plain,
      handshakeMsMax: Math.min(handshakeMsMax, loginMsMax || handshakeMsMax),
      openingPerHostMax: maxclientsPerAddress,
    });
    if (cluster === "no") this.members = { net, dialer };
    else {
      const names = new MemberNames(certificates, memberNames);
      const check: MemberCheck = (certificate) => {
        const refusal = names.refusalOf(certificate);
        if (refusal !== undefined) logger.error(refusal.message);
        return refusal;
      };
      this.members = {
        net: withTls(net, {
          certificates,
          clients: "yes",
          plain: cluster === "yes" ? "no" : "yes",
          handshakeMsMax,
          openingPerHostMax: 0,
          admits: (certificate) => check(certificate) === undefined,
        }),
        dialer: new MemberDialer(dialer, certificates, check, cluster === "optional"),
      };
    }
    this.#timer = clock.every(refreshMs, () => {
      try {
        if (certificates.refresh()) logger.info("the certificates for TLS have changed and are in force");
      } catch (error) {
        logger.error(
          `the certificates for TLS have changed, and the old ones stay in force: ${(error as Error).message}`,
        );
      }
    });
  }

  close(): void {
    this.#timer.cancel();
  }
}

function withTls(net: Net, tls: TlsTerms): Net {
  return {
    listen: (options) =>
      net.listen({
        ...options,
        tls: { ...tls, protocols: options.protocols, answerProbe: options.answerProbe },
      }),
  };
}

type MemberCheck = MemberNames["refusalOf"];

/** Connects to other members with TLS. Their certificates need not name their addresses, since members may move. */
class MemberDialer implements Dialer {
  readonly #dialer: Dialer;
  readonly #certificates: Certificates;
  readonly #check: MemberCheck;
  readonly #isOptional: boolean;
  /** Members that did not take TLS the last time, and are tried without it once. */
  readonly #withoutTls: Set<string> = new Set();

  constructor(dialer: Dialer, certificates: Certificates, check: MemberCheck, isOptional: boolean) {
    this.#check = check;
    this.#dialer = dialer;
    this.#certificates = certificates;
    this.#isOptional = isOptional;
  }

  connect(options: ConnectOptions): DialledStream {
    const place = formatAddress(options);
    if (this.#withoutTls.delete(place)) return this.#dialer.connect(options);
    const tls: ConnectOptions["tls"] = {
      ...this.#certificates.options,
      checkServerIdentity: (_host, certificate) => this.#check(certificate),
    };
    if (!this.#isOptional) return this.#dialer.connect({ ...options, tls });
    const handler = new Attempt(options.handler, () => this.#withoutTls.add(place));
    return this.#dialer.connect({ ...options, tls, handler });
  }
}

/** Passes on the events of a connection, and notes if it closes before the handshake is done. */
class Attempt implements ConnectHandler {
  readonly #handler: ConnectHandler;
  readonly #failed: () => void;
  #isConnected = false;

  constructor(handler: ConnectHandler, failed: () => void) {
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
    if (!this.#isConnected) this.#failed();
    this.#handler.closed(error);
  }
}
