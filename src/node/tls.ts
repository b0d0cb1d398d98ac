import { limits } from "../base/limits.ts";
import { defaultUser } from "../engine/state/users/users.ts";
import type { MemberTls } from "../peers/liveness/liveness-thread.ts";
import type { PeerNetwork } from "../peers/network.ts";
import type { Timer } from "../platform/clock.ts";
import type { Logger } from "../platform/logger.ts";
import { type CertificateFiles, Certificates } from "../platform/net/certificates.ts";
import { MemberDialer, type MemberTlsMode, memberVerification } from "../platform/net/member-dialer.ts";
import { MemberNames } from "../platform/net/member-names.ts";
import type { Net, Stream, StreamHandler } from "../platform/net/net.ts";
import {
  isEncrypted,
  type OpeningStage,
  type TlsInfo,
  type TlsPortOptions,
} from "../platform/net/tls-port.ts";
import type { Platform } from "../platform/platform.ts";
import { systemProcess } from "../platform/process.ts";
import { SummedLogger } from "../platform/summed-logger.ts";
import type { AccessControl } from "../server/access/access-control.ts";
import { ConnectionRoom } from "../server/access/connection-room.ts";
import type { ServerSettings, Settings } from "../settings/settings.ts";
import type { SettingValues } from "../settings/table.ts";

/** The TLS settings of a node that has a certificate. */
export interface TlsConfig {
  readonly files: CertificateFiles;
  /** The files for connections between members, if any differs. An empty path stands for that in `files`. */
  readonly peerFiles?: CertificateFiles;
  /** Whether clients must present a certificate. */
  readonly clients: TlsPortOptions["clients"];
  /** Which clients may connect without TLS. Undefined means local ones, unless that lets them evade authentication. */
  readonly plain: TlsPortOptions["plain"] | undefined;
  readonly cluster: MemberTlsMode;
  /**
   * Patterns for the names in members' certificates. If empty, the name in this node's own certificate is
   * required.
   */
  readonly memberNames: readonly string[];
}

/** The interval at which the certificate files are checked for changes. */
const refreshMs = 10_000;

/**
 * Validates the certificate files as at startup. Returns warnings, and throws KvorumError if the node could
 * not start.
 */
export function checkCertificates(config: TlsConfig): string[] {
  const certificates = peerCertificatesOf(config, new Certificates(config.files));
  if (config.cluster !== "no") new MemberNames(certificates, config.memberNames).check();
  return warningsOf(config, certificates);
}

/**
 * Validates the TLS settings that a CONFIG SET would result in. Returns the reason if the node could not use them.
 * `needsMemberTls` is true if only certificates keep other machines from joining the cluster.
 */
export function checkTlsSettings(values: SettingValues, needsMemberTls: boolean): string | undefined {
  if (needsMemberTls && values.tlsCluster !== "yes")
    return "the peer port can be reached from other machines and there is no cluster secret; restart the members with KVORUM_CLUSTER_SECRET first";
  const files = filesOf(values);
  const peerFiles = {
    cert: values.tlsPeerCertFile,
    key: values.tlsPeerKeyFile,
    ca: values.tlsPeerCaCertFile,
  };
  if (
    files.ca === "" &&
    (values.tlsAuthClients !== "no" || (values.tlsCluster !== "no" && peerFiles.ca === ""))
  )
    return "verifying the certificates of clients or members requires tls-ca-cert-file";
  try {
    const certificates = peerCertificatesOf({ files, peerFiles }, new Certificates(files));
    if (values.tlsCluster !== "no" && values.tlsMemberNames === "") new MemberNames(certificates, []).check();
    return undefined;
  } catch (error) {
    return (error as Error).message;
  }
}

function filesOf({
  tlsCertFile,
  tlsKeyFile,
  tlsKeyFilePass,
  tlsCaCertFile,
}: SettingValues): CertificateFiles {
  return { cert: tlsCertFile, key: tlsKeyFile, passphrase: tlsKeyFilePass, ca: tlsCaCertFile };
}

type TlsFiles = Pick<TlsConfig, "files" | "peerFiles">;

function effectivePeerFiles({ files, peerFiles = files }: TlsFiles): CertificateFiles {
  return {
    ...files,
    cert: peerFiles.cert || files.cert,
    key: peerFiles.key || files.key,
    ca: peerFiles.ca || files.ca,
  };
}

/** Loads the certificates for connections between members, unless they are those for clients. */
function peerCertificatesOf(config: TlsFiles, forClients: Certificates): Certificates {
  if (config.peerFiles === undefined) return forClients;
  const certificates = new Certificates(effectivePeerFiles(config), "tls-peer");
  if (config.peerFiles.ca === "" && forClients.isTrustedByOwnCa) certificates.setFallback(forClients);
  return certificates;
}

function warningsOf(config: TlsConfig, certificates: Certificates): string[] {
  if (config.cluster === "no" || certificates.isTrustedByOwnCa) return [];
  const files = effectivePeerFiles(config);
  return [
    `${certificates.prefix}-cert-file: ${files.cert} is not signed by a CA in ${files.ca}, so members that use this CA file will reject this node`,
  ];
}

/** Adds TLS to a node's connections, and reloads the certificate when its files change. */
export class NodeTls {
  /** False if the files that CONFIG SET has named could not be loaded. */
  usesCurrentFiles = true;
  /** The network layer for the client ports, with TLS added. */
  readonly net: Net;
  /** The network and dialer for connections between members. */
  readonly members: Pick<Platform, "net" | "dialer">;
  /** The TLS settings for connections between members. */
  readonly memberTls: MemberTls;
  readonly info: TlsInfo;
  readonly #config: TlsConfig;
  readonly #peerCertificates: Certificates;
  readonly #memberDialer: MemberDialer;
  readonly #timer: Timer;
  readonly #logger: Logger;
  /** The settings that the client ports consult for each new connection. */
  #settings: Pick<SettingValues, "tlsAuthClients" | "loginMsMax" | "maxclientsPerAddress">;
  /** Undefined until `follow` is called. */
  #access: AccessControl | undefined;
  /** Caches the search for a user without a password, because it is needed for each request without TLS. */
  #checked: { readonly users: AccessControl["users"]; readonly hasNopass: boolean } | undefined;
  /** Limits unfinished handshakes while memory is short. Undefined until `follow` is called. */
  #rooms: Record<OpeningStage, ConnectionRoom> | undefined;
  /** Members reconnect every second, so repeated rejections are summarized. */
  readonly #rejections: SummedLogger;

  /** Throws KvorumError if the certificate cannot be used. */
  constructor(
    config: TlsConfig,
    { loginMsMax, maxclientsPerAddress }: Pick<ServerSettings, "loginMsMax" | "maxclientsPerAddress">,
    { net, dialer, clock }: Platform,
    logger: Logger,
  ) {
    const { files, clients, plain, cluster, memberNames } = config;
    const certificates = new Certificates(files);
    const peerCertificates = peerCertificatesOf(config, certificates);
    this.#config = config;
    this.#peerCertificates = peerCertificates;
    for (const warning of warningsOf(config, peerCertificates)) logger.error(warning);
    this.#rejections = new SummedLogger(logger, clock);
    const handshakeMsMax = limits.tlsHandshakeMsMax;
    this.info = {
      certificates,
      refusals: { handshake: 0, plain: 0, address: 0 },
      expiry: () => ({ ...certificates.expiry, ...peerCertificates.expiry }),
    };
    this.#logger = logger;
    this.#settings = { tlsAuthClients: clients, loginMsMax, maxclientsPerAddress };
    const current = () => this.#settings;
    this.net = withTls(net, {
      ...this.info,
      plain: plain ?? "local",
      ...(plain === undefined && {
        distrustsLocal: () => this.#reliesOnCertificates,
        isUndecided: () => this.#reliesOnCertificates && this.#access?.early.lacksUsers === true,
      }),
      get clients() {
        return current().tlsAuthClients;
      },
      get handshakeMsMax() {
        return Math.min(handshakeMsMax, current().loginMsMax || handshakeMsMax);
      },
      get openingPerHostMax() {
        return current().maxclientsPerAddress;
      },
      hasRoom: (stage, count) => this.#rooms?.[stage].admits(count, Number.POSITIVE_INFINITY) ?? true,
    });
    const names = new MemberNames(peerCertificates, memberNames);
    if (cluster !== "no") names.check();
    const terms = memberVerification(names, this.#rejections);
    const memberDialer = new MemberDialer(dialer, peerCertificates, terms, cluster);
    this.#memberDialer = memberDialer;
    this.memberTls = {
      certificates: peerCertificates,
      memberNames,
      get mode() {
        return memberDialer.mode;
      },
    };
    const peerNet = withTls(net, {
      certificates: peerCertificates,
      clients: "yes",
      get isDisabled() {
        return memberDialer.mode === "no";
      },
      get plain() {
        return memberDialer.mode === "yes" ? "no" : "yes";
      },
      handshakeMsMax,
      openingPerHostMax: 0,
      members: terms,
    });
    this.members = { net: peerNet, dialer: memberDialer };
    this.#timer = clock.every(refreshMs, () => {
      for (const each of new Set([certificates, peerCertificates])) this.#reload(() => each.refresh());
    });
  }

  /** Whether certificates are required, and a client could act as some user without a password. */
  get #reliesOnCertificates(): boolean {
    if (this.#settings.tlsAuthClients !== "yes") return false;
    if (!this.#access?.needsPassword) return true;
    const { users } = this.#access;
    if (users !== this.#checked?.users) {
      // The rules of "default" show `nopass` while its password is that of `requirepass`.
      const others = [...users.values()].filter(({ name }) => name !== defaultUser);
      this.#checked = { users, hasNopass: others.some(({ rules }) => rules.isOn && rules.needsNoPassword) };
    }
    return this.#checked.hasNopass;
  }

  /**
   * Applies TLS settings changed with CONFIG SET to new connections. A change of `tls-cluster` also replaces the
   * connections of `network`, because they would otherwise stay unencrypted indefinitely.
   */
  follow(
    settings: Settings,
    network: Pick<PeerNetwork, "reconnect"> | undefined,
    access?: AccessControl,
  ): void {
    this.#access = access;
    this.#settings = settings;
    const newRoom = (): ConnectionRoom => new ConnectionRoom({ settings, parts: { process: systemProcess } });
    this.#rooms = { accepted: newRoom(), handshake: newRoom() };
    settings.onChange(({ tlsCertFile, tlsKeyFile, tlsCaCertFile, tlsCluster }) => {
      const config = { ...this.#config, files: filesOf(settings), cluster: settings.tlsCluster };
      if ((tlsCertFile ?? tlsKeyFile ?? tlsCaCertFile) !== undefined)
        this.#reload(() => {
          this.usesCurrentFiles = false;
          this.info.certificates.load(config.files);
          if (config.peerFiles !== undefined) this.#peerCertificates.load(effectivePeerFiles(config));
          this.usesCurrentFiles = true;
          return true;
        });
      if (tlsCluster === undefined || tlsCluster === this.#memberDialer.mode) return;
      this.#memberDialer.mode = tlsCluster;
      for (const warning of warningsOf(config, this.#peerCertificates)) this.#logger.error(warning);
      network?.reconnect(`tls-cluster was set to ${tlsCluster}`);
    });
  }

  /** Calls `read`, which returns whether it has loaded certificates, and logs the outcome. */
  #reload(read: () => boolean): void {
    try {
      if (read()) this.#logger.info("the certificates for TLS have changed and are in force");
    } catch (error) {
      this.#logger.error(
        `the certificates for TLS have changed, and the old ones stay in force: ${(error as Error).message}`,
      );
    }
  }

  close(): void {
    this.#timer.cancel();
    this.#rejections.close();
  }
}

function withTls(net: Net, tls: TlsPortOptions): Net {
  return {
    arrivals: net.arrivals,
    listenUnix: net.listenUnix?.bind(net),
    listen: (options) =>
      net.listen({
        ...options,
        accept(stream) {
          const handler = options.accept(stream);
          const isExempt = tls.clients !== "yes" || options.allowsPlain || isEncrypted(stream);
          return tls.distrustsLocal && !isExempt ? closingIf(tls.distrustsLocal, stream, handler) : handler;
        },
        // Inherit from `tls` instead of copying it, so that its getters keep returning the current settings.
        tls: Object.assign(Object.create(tls) as TlsPortOptions, {
          protocols: options.protocols,
          answerProbe: options.answerProbe,
          ...(options.hasPlainAddress && tls.plain === "local" && { plain: "no" as const }),
          ...(options.allowsPlain && { plain: "yes" as const }),
        }),
      }),
  };
}

/** Closes a connection without TLS at its next request once the password that it would have needed is gone. */
function closingIf(isDistrusted: () => boolean, stream: Stream, handler: StreamHandler): StreamHandler {
  return {
    received(buffer, length) {
      if (!isDistrusted()) return handler.received(buffer, length);
      stream.destroy();
      return false;
    },
    drained: () => handler.drained(),
    ended: () => handler.ended(),
    closed: (error) => handler.closed(error),
    get idleness() {
      return handler.idleness;
    },
  };
}
