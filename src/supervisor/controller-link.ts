import { type Address, formatAddress, isWildcardHost, parseAddress } from "../base/address.ts";
import { KvorumError } from "../base/errors.ts";
import { candidateAddresses } from "../node/joining.ts";
import type { NodeConfig } from "../node/node-config.ts";
import { NodeTls } from "../node/tls.ts";
import type { Assignments, MachineReport } from "../peers/actions/machines.ts";
import type { ActionName, ReplyOf } from "../peers/actions/table.ts";
import { type Hello, releaseFields } from "../peers/hello.ts";
import { ask, type PeerRequest } from "../peers/requests.ts";
import { ClusterSecrets } from "../peers/secrets.ts";
import { silentLogger } from "../platform/logger.ts";
import type { Dialer, DialledStream } from "../platform/net/net-connect.ts";
import type { Platform } from "../platform/platform.ts";
import { homeShard } from "../protocol/shard-map.ts";
import { Passwords } from "../server/access/passwords.ts";
import { accessDifference, type RuntimeAccess } from "../server/access/port-access.ts";
import { shifted } from "../settings/member-settings.ts";
import { type ServerSettings, Settings } from "../settings/settings.ts";
import { askShard, type ShardRequest } from "../shards/requests.ts";

/** A supervisor's requests to the leader of shard 0. They use the peer port, with the members' secret and TLS. */
export class ControllerLink {
  /** The peer address of this machine's member of shard 0, as reached from this machine. */
  readonly localPeer: string;
  /** Authenticates the machine in a cluster without a secret. Until it is known, the password does. */
  clusterKey: string | undefined;
  readonly #config: NodeConfig;
  readonly #tls: NodeTls | undefined;
  readonly #secrets: ClusterSecrets;
  readonly #platform: Platform;
  readonly #run: string;
  /** The settings of the machine, with the changes that CONFIG SET has made to its access settings. */
  readonly #settings: Settings;
  #passwords: Passwords | undefined;
  /** The connections of the requests in progress. */
  readonly #connections = new Set<DialledStream>();
  /** The address that has answered the last report. */
  #lastPeer: string | undefined;
  #isOpen = true;

  /** Throws KvorumError if the certificate cannot be used. */
  constructor(config: NodeConfig, platform: Platform) {
    const { peerListen, tls, server, place } = config;
    const loopback = peerListen.host.includes(":") ? "::1" : "127.0.0.1";
    this.localPeer = formatAddress(
      isWildcardHost(peerListen.host) ? { ...peerListen, host: loopback } : peerListen,
    );
    this.#config = config;
    this.#platform = platform;
    this.#run = platform.random.bytes(8).toString("hex");
    this.#tls = tls && new NodeTls(tls, server, platform, silentLogger);
    this.#settings = new Settings(server, platform.process.systemBytes);
    this.#tls?.follow(this.#settings, undefined);
    this.#secrets = new ClusterSecrets(place.secret, place.previousSecret, () => this.clusterKey);
  }

  /** The peer address by which the controller tells this machine from another one with the same ID. */
  get announcedPeer(): string {
    const { peerAnnounce, peerListen, announce } = this.#config;
    return formatAddress(peerAnnounce ?? { ...peerListen, host: announce?.host ?? peerListen.host });
  }

  /**
   * Sends a report to each of `seeds` in turn, until one passes it to the controller. Resolves once the assignments
   * differ from `known`, or after a few seconds. `cluster` is "" if the machine has no data yet.
   */
  async report(
    seeds: readonly string[],
    cluster: string,
    report: MachineReport,
    known: Assignments | undefined,
  ): Promise<Assignments> {
    const request: ShardRequest<"report"> = { to: homeShard, action: "report", fields: { report, known } };
    const problems: string[] = [];
    const tried = new Set<string>();
    const tryAll = async (peers: readonly string[]): Promise<Assignments | undefined> => {
      for (const peer of peers) {
        if (tried.has(peer)) continue;
        tried.add(peer);
        const reply = await this.#ask(peer, cluster, request).catch(
          ({ message }: Error) => void problems.push(message),
        );
        if (reply !== undefined) return reply;
      }
      return undefined;
    };
    const assignments =
      (await tryAll([...(this.#lastPeer === undefined ? [] : [this.#lastPeer]), ...seeds])) ??
      (await tryAll(await this.#discover(cluster, report, problems)));
    if (assignments === undefined) throw new KvorumError("CLUSTERDOWN", [...new Set(problems)].join("; "));
    return assignments;
  }

  /** Adopts the access settings of this machine's member of shard 0. They remain in effect after it has moved. */
  follow(access: RuntimeAccess): void {
    this.#settings.update(access);
  }

  /** Resolves with an access setting in which the member of shard 0 at `peer` differs from this machine, if any. */
  async accessDifferenceAt(peer: string, cluster: string): Promise<string | undefined> {
    if (this.#tls?.usesCurrentFiles === false) return "tls-ca-cert-file";
    const member = await this.#ask(peer, cluster, { to: homeShard, action: "access", fields: {} });
    this.#passwords ??= new Passwords();
    const own: ServerSettings = { ...this.#config.server, ...this.#settings };
    return accessDifference(member, own, this.#tls?.info, this.#passwords);
  }

  /** Ends the requests in progress. */
  close(): void {
    this.#isOpen = false;
    this.#tls?.close();
    for (const connection of this.#connections) connection.destroy();
  }

  /** Asks this machine's members and the one at --join, which may belong to any shard, for the addresses of shard 0. */
  async #discover(cluster: string, { members }: MachineReport, problems: string[]): Promise<string[]> {
    const { place, sharding } = this.#config;
    const local = members
      .filter(({ state }) => state === "ready")
      .map(({ shard }) => shifted(parseAddress(this.localPeer)!, shard * sharding!.portStep));
    const sources = [...local.map((address) => [address]), place.join ? candidateAddresses(place.join) : []];
    return (
      await Promise.all(sources.map((addresses) => this.#seedsAt(addresses, cluster, problems)))
    ).flat();
  }

  /** Returns the addresses of shard 0 from the first of `addresses` that answers. */
  async #seedsAt(addresses: readonly Address[], cluster: string, problems: string[]): Promise<string[]> {
    for (const address of addresses) {
      const request: ShardRequest<"home"> = { to: undefined, action: "home", fields: {} };
      const reply = await this.#ask(formatAddress(address), cluster, request).catch(
        ({ message }: Error) => void problems.push(message),
      );
      if (reply !== undefined) return reply.seeds;
    }
    return [];
  }

  #ask<Name extends ActionName>(
    peer: string,
    cluster: string,
    request: ShardRequest<Name>,
  ): Promise<ReplyOf<Name>> {
    const send = async (address: Address, question: PeerRequest): ReturnType<typeof ask> => {
      const reply = await this.#send(address, cluster, question);
      if (request.action === "report" && reply.answer.result !== undefined)
        this.#lastPeer = formatAddress(address);
      return reply;
    };
    return askShard({ network: { ask: send }, clock: this.#platform.clock }, [peer], request);
  }

  async #send(address: Address, cluster: string, question: PeerRequest): ReturnType<typeof ask> {
    if (!this.#isOpen) throw new KvorumError("ERR", "the supervisor is stopping");
    const base = (this.#tls?.members ?? this.#platform).dialer;
    let connection: DialledStream | undefined;
    const dialer: Dialer = {
      connect: (options) => {
        connection = base.connect(options);
        this.#connections.add(connection);
        return connection;
      },
    };
    const needsPassword = this.#secrets.current === "" && this.clusterKey === undefined;
    const request = needsPassword ? { ...question, password: this.#settings.requirepass } : question;
    try {
      return await ask(address, request, {
        own: this.#hello(cluster),
        secrets: this.#secrets,
        dialer,
        clock: this.#platform.clock,
      });
    } finally {
      this.#connections.delete(connection!);
    }
  }

  #hello(cluster: string): Hello {
    const { id } = this.#config;
    const [peer, run] = [this.announcedPeer, this.#run];
    const nonce = this.#platform.random.bytes(16).toString("hex");
    const identity = { cluster, id, incarnation: run, boot: 1, run, peer, client: peer };
    return { ...releaseFields, ...identity, purpose: "ask", nonce };
  }
}
