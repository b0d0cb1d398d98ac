import type { Socket } from "node:net";
import {
  createSecureContext,
  createServer,
  type PeerCertificate,
  type Server,
  type TLSSocket,
} from "node:tls";
import { formatSocketEnd, isLoopback } from "../../base/address.ts";
import { systemClock } from "../clock.ts";
import type { Arrivals } from "./arrivals.ts";
import { verificationFailure } from "./certificate-checks.ts";
import type { Certificates } from "./certificates.ts";

/** A new connection is "accepted" until it is served, and also in "handshake" once that has started, which takes far more memory. */
export type OpeningStage = "accepted" | "handshake";

/** TLS settings of a listening port. */
export interface TlsPortOptions {
  readonly certificates: Certificates;
  /** While true, new connections are accepted as on a port without TLS. */
  readonly isDisabled?: boolean;
  /**
   * Whether clients must present a certificate from a trusted CA. With "optional", a certificate is not
   * required but must be valid if presented.
   */
  readonly clients: "no" | "optional" | "yes";
  /** Whether plaintext connections are allowed: from anywhere, only from loopback addresses, or never. */
  readonly plain: "yes" | "local" | "no";
  /** Returns whether "local" currently means "no". */
  readonly distrustsLocal?: () => boolean;
  /** Returns whether `distrustsLocal` is only a precaution so far. Clients then get no error, which they would not retry. */
  readonly isUndecided?: () => boolean;
  /** Timeout for the first byte, and separately for the handshake. */
  readonly handshakeMsMax: number;
  /**
   * Maximum connections per host that are still waiting for their first byte or handshake; 0 for no limit.
   */
  readonly openingPerHostMax: number;
  /** Returns whether there is memory for another connection in `stage`, which has `count` connections. */
  readonly hasRoom?: (stage: OpeningStage, count: number) => boolean;
  /** ALPN protocol names in order of preference. */
  readonly protocols?: readonly string[] | undefined;
  /** Extra checks for cluster members. Set only on the peer port, which sends a rejected peer the reason. */
  readonly members?: MemberVerification;
  /**
   * Given the first bytes of a plaintext connection to a port that requires TLS, returns a reply if they are
   * a harmless health check. The connection is then closed.
   */
  readonly answerProbe?: ((first: Buffer) => string | undefined) | undefined;
  /** Counters of rejected connections, which the port increments. */
  readonly refusals?: TlsRefusals;
}

/** Additional certificate checks and reporting callbacks for the peer port. */
export interface MemberVerification {
  /** Returns an error if a correctly signed certificate must still be rejected, otherwise undefined. */
  refusalOf(certificate: PeerCertificate, host?: string): Error | undefined;
  /** Reports a rejected certificate. Returns the text to send to the peer before the connection is closed. */
  rejected(address: string, reason: string): string;
  /** Reports a handshake that failed before the peer's certificate could be checked, `elapsedMs` after this node replied. */
  handshakeFailed(address: string, error: NodeJS.ErrnoException, elapsedMs: number): void;
}

/**
 * Counts of rejected connections by reason: failed handshake, no TLS, or too many pending connections from
 * one host.
 */
export type TlsRefusals = Record<"handshake" | "plain" | "address", number>;

/** The TLS state that a node exposes to monitoring. */
export type TlsInfo = Pick<TlsPortOptions, "certificates" | "refusals"> & {
  /** Like `Certificates.expiry`, including the files for members. */
  expiry(): Certificates["expiry"];
};

/** The first byte of a TLS connection. No Redis command, text line or HTTP request starts with it. */
const handshakeByte = 0x16;

/**
 * Accepts TLS and plaintext connections on the same port, distinguished by their first byte. Clients that
 * discover addresses from the cluster therefore need no second port.
 */
export class TlsPort {
  readonly #terms: TlsPortOptions;
  #server: Server;
  /** The value of `terms.clients` with which `#server` was created. */
  #clients: TlsPortOptions["clients"];
  /** Remote ports of the connections still waiting for their first byte or handshake, by remote host. */
  readonly #opening = new Map<string, Set<number>>();
  readonly #stages: Record<OpeningStage, Set<Socket>> = { accepted: new Set(), handshake: new Set() };
  /** The monotonic time at which each member's handshake started. */
  readonly #startMs = new WeakMap<Socket, number>();
  readonly #arrivals: Arrivals;
  readonly #stop: () => void;
  readonly #secured: (socket: TLSSocket) => void;
  readonly #plain: (socket: Socket, first: Buffer) => void;

  /**
   * `secured` receives TLS connections after their handshake. `plain` receives plaintext connections, with
   * the bytes already read.
   */
  constructor(
    terms: TlsPortOptions,
    arrivals: Arrivals,
    secured: (socket: TLSSocket) => void,
    plain: (socket: Socket, first: Buffer) => void,
  ) {
    this.#terms = terms;
    this.#arrivals = arrivals;
    this.#secured = secured;
    this.#plain = plain;
    this.#clients = terms.clients;
    this.#server = this.#createServer();
    const { certificates } = terms;
    this.#stop = certificates.onChange(() =>
      this.#server.setSecureContext(certificates.fallback ?? certificates.options),
    );
  }

  /** Returns the TLS server, replacing it if `terms.clients` has changed. Sessions of the old server cannot be resumed. */
  #currentServer(): Server {
    if (this.#clients !== this.#terms.clients) {
      this.#clients = this.#terms.clients;
      this.#server = this.#createServer();
    }
    return this.#server;
  }

  #createServer(): Server {
    const { certificates, clients, protocols, members, handshakeMsMax } = this.#terms;
    const server = createServer({
      ...(certificates.fallback ?? certificates.options),
      ...(certificates.fallback && {
        // Only members that expect the fallback connect without ALPN.
        ALPNCallback(this: TLSSocket, offered: { protocols: string[] }): string | undefined {
          this.setKeyCert(createSecureContext(certificates.options));
          return offered.protocols[0];
        },
      }),
      requestCert: clients !== "no",
      // Node.js would close the connection without giving a reason, so the peer port verifies the certificate
      // in `memberRefusal` instead.
      rejectUnauthorized: clients === "yes" && members === undefined,
      ...(protocols && { ALPNProtocols: [...protocols] }),
      handshakeTimeout: handshakeMsMax,
    });
    server.on("secureConnection", (socket) => this.#handshakeDone(socket, clients));
    // Node.js leaves a connection open after its handshake has timed out.
    server.on("tlsClientError", (error, socket) => {
      const elapsedMs = systemClock.monotonicMs() - (this.#startMs.get(tcpSocketOf(socket)) ?? 0);
      members?.handshakeFailed(addressOf(socket), error, elapsedMs);
      this.#refuse(socket, "handshake");
    });
    return server;
  }

  /** Accepts a new connection, which must be paused, and waits for its first byte to detect TLS. */
  take(socket: Socket): void {
    const drop = (): void => void socket.destroy();
    if (!this.#count(socket)) {
      this.#refuse(socket, "address");
      return;
    }
    if (!this.#enter("accepted", socket)) return;
    const isMember = this.#terms.members !== undefined;
    let isQueued = false;
    const release = (): void => void socket.off("readable", onReadable).off("error", drop).off("end", drop);
    const servePlain = (first: Buffer): void => {
      timer.cancel();
      release();
      this.#forget(socket);
      this.#leaveStages(socket);
      this.#plain(socket, first);
    };
    const startHandshake = (first: Buffer): boolean => {
      if (socket.destroyed || !this.#enter("handshake", socket)) return false;
      release();
      socket.unshift(first);
      if (isMember) {
        // A member that rejects our certificate just closes its side, which would go unnoticed until the handshake times out.
        socket.allowHalfOpen = false;
        this.#startMs.set(socket, systemClock.monotonicMs());
      }
      this.#currentServer().emit("connection", socket);
      return true;
    };
    const onReadable = (): void => {
      const first = isQueued ? null : (socket.read() as Buffer | null);
      if (first === null || socket.writableEnded) return;
      // `#mayBePlain` also caches the remote address for `addressOf`.
      const mayBePlain = this.#mayBePlain(socket);
      if (first[0] === handshakeByte) {
        timer.cancel();
        isQueued = true;
        this.#arrivals.queueHandshake(() => startHandshake(first), isMember);
      } else if (mayBePlain) servePlain(first);
      else socket.end(this.#terms.answerProbe?.(first) ?? this.#refusePlain());
    };
    // A TLS client sends its ClientHello immediately. A client that sends nothing is treated as plaintext, if
    // that is allowed, and the port's normal limits then apply.
    const timer = systemClock.after(this.#terms.handshakeMsMax, () =>
      this.#mayBePlain(socket) && !socket.destroyed ? servePlain(Buffer.alloc(0)) : drop(),
    );
    socket.on("error", drop).on("end", drop).on("readable", onReadable);
    socket.once("close", () => {
      timer.cancel();
      this.#leaveStages(socket);
    });
  }

  /** Whether any connection is waiting for its first byte or its handshake. */
  get isOpening(): boolean {
    return this.#stages.accepted.size + this.#stages.handshake.size > 0;
  }

  close(): void {
    this.#stop();
  }

  /** Adds a connection to a stage, or closes it and returns false if there is no room. */
  #enter(stage: OpeningStage, socket: Socket): boolean {
    const sockets = this.#stages[stage];
    const hasRoom = this.#terms.hasRoom?.(stage, sockets.size) ?? true;
    if (hasRoom) sockets.add(socket);
    else this.#refuse(socket, "handshake");
    return hasRoom;
  }

  #leaveStages(socket: Socket): void {
    this.#stages.accepted.delete(socket);
    this.#stages.handshake.delete(socket);
  }

  #refuse(socket: Socket, reason: keyof TlsRefusals): void {
    if (this.#terms.refusals !== undefined) this.#terms.refusals[reason]++;
    socket.destroy();
  }

  /** Counts a rejected plaintext connection, and returns the error reply in the port's protocol. */
  #refusePlain(): string {
    const { refusals, protocols, isUndecided } = this.#terms;
    if (isUndecided?.()) return "";
    if (refusals !== undefined) refusals.plain++;
    const reason = "this port takes only connections with TLS";
    return protocols?.includes("http/1.1") ? finalHttpResponse(400, `${reason}\n`) : `-ERR ${reason}\r\n`;
  }

  /** Registers a connection whose handshake is pending. Returns false if its host already has too many. */
  #count(socket: Socket): boolean {
    const { openingPerHostMax } = this.#terms;
    if (openingPerHostMax === 0) return true;
    const { remoteAddress = "", remotePort = 0 } = socket;
    const ports = this.#opening.get(remoteAddress) ?? new Set();
    if (ports.size >= openingPerHostMax) return false;
    this.#opening.set(remoteAddress, ports.add(remotePort));
    socket.once("close", () => this.#forget({ remoteAddress, remotePort }));
    return true;
  }

  #forget({ remoteAddress = "", remotePort = 0 }: Pick<Socket, "remoteAddress" | "remotePort">): void {
    const ports = this.#opening.get(remoteAddress);
    if (ports?.delete(remotePort) && ports.size === 0) this.#opening.delete(remoteAddress);
  }

  #mayBePlain({ remoteAddress = "" }: Socket): boolean {
    const { plain, distrustsLocal } = this.#terms;
    return plain === "yes" || (plain === "local" && isLoopback(remoteAddress) && !distrustsLocal?.());
  }

  #handshakeDone(socket: TLSSocket, clients: TlsPortOptions["clients"]): void {
    const { members } = this.#terms;
    const reason = members && memberRefusal(socket, members);
    if (reason !== undefined) {
      // Discard the peer's input. Closing with unread data would reset the connection before the peer has
      // read the reason.
      const timer = systemClock.after(this.#terms.handshakeMsMax, () => socket.destroy());
      socket.on("error", () => {}).once("close", () => timer.cancel());
      socket.resume().end(members!.rejected(addressOf(socket), reason));
      return;
    }
    socket.allowHalfOpen = true;
    const hasCertificate = clients === "optional" && Object.keys(socket.getPeerCertificate()).length > 0;
    if (hasCertificate && !socket.authorized) {
      this.#refuse(socket, "handshake");
      return;
    }
    this.#forget(socket);
    this.#leaveStages(tcpSocketOf(socket));
    const { remoteAddress, remotePort, localAddress, localPort } = socket;
    const ends = `${formatSocketEnd(remoteAddress, remotePort)} ${formatSocketEnd(localAddress, localPort)}`;
    encrypted.add(ends);
    socket.once("close", () => encrypted.delete(ends));
    this.#secured(socket);
  }
}

function memberRefusal(socket: TLSSocket, members: MemberVerification): string | undefined {
  const certificate = socket.getPeerCertificate();
  // Check this first, because Node.js marks a resumed session as authorized even if it never had a
  // certificate.
  if (Object.keys(certificate).length === 0) return "none was presented";
  if (socket.authorized) return members.refusalOf(certificate)?.message;
  const code = String(socket.authorizationError);
  return verificationFailure(code) ?? code;
}

/** Returns the socket that a TLS socket wraps, which is internal to Node.js. Any other socket is returned as it is. */
export function tcpSocketOf(socket: Socket): Socket {
  return (socket as { _parent?: Socket | null })._parent ?? socket;
}

/** Returns the remote address of a connection, even after it has closed. */
function addressOf(socket: TLSSocket): string {
  // A closed TLS socket has no address, but its TCP socket has cached it since `take` read it.
  const { remoteAddress, remotePort } = tcpSocketOf(socket);
  return remoteAddress === undefined ? "a peer" : formatSocketEnd(remoteAddress, remotePort);
}

/** Builds a complete HTTP response that closes the connection. */
export function finalHttpResponse(status: number, text: string): string {
  const head = "Content-Type: text/plain; charset=utf-8\r\nConnection: close";
  return `HTTP/1.1 ${status} ${status === 200 ? "OK" : "Refused"}\r\n${head}\r\nContent-Length: ${Buffer.byteLength(text)}\r\n\r\n${text}`;
}

/** The accepted TLS connections, each identified by the string "REMOTE_HOST:PORT LOCAL_HOST:PORT". */
const encrypted = new Set<string>();

/** Whether an accepted connection uses TLS. */
export function isEncrypted(stream: {
  readonly remoteAddress: string;
  readonly localAddress: string;
}): boolean {
  return encrypted.has(`${stream.remoteAddress} ${stream.localAddress}`);
}

/** Returns the common name (CN) in a client's certificate, if it is signed by a trusted CA. */
export function certifiedName(socket: TLSSocket): string | undefined {
  if (!socket.authorized) return undefined;
  const name: unknown = socket.getPeerCertificate().subject?.CN;
  return typeof name === "string" ? name : undefined;
}
