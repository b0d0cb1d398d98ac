import { type Address, formatAddress, parseAddress } from "../../base/address.ts";
import { UsageError } from "../../base/errors.ts";
import type { Message } from "../../etcd/messages/schema.ts";
import { root } from "../../etcd/services/roles.ts";
import type { TlsOptions } from "../../platform/net/net-connect.ts";
import type { ImportReport } from "../report.ts";
import type { SourceParts } from "../source.ts";
import type { EtcdAccounts, EtcdSource, LeaseTtl, ListedKey, Listing } from "./etcd-source.ts";
import { GrpcClient, GrpcError } from "./grpc-client.ts";

/**
 * The target number of pages per listing. For each page, etcd counts all remaining keys and loads the page's
 * values. With 1% of the keys per page, both the total counting time and the memory per page stay small.
 */
const pagesMax = 100;
const pageKeysMin = 1_000;
/** The maximum number of attempts at a listing, which restarts if its revision is compacted. */
const triesMax = 5;
/** The number of keys read per transaction. etcd allows 128 operations. */
const requestKeys = 64;
const leasesAtOnce = 100;
const defaultPort = 2379;

/** Reads keys, leases and users from a running etcd. */
export class LiveSource implements EtcdSource {
  /** The server's address as HOST:PORT. */
  readonly #address: string;
  readonly #report: ImportReport;
  readonly #to: Address;
  readonly #tls: TlsOptions | undefined;
  readonly #user: string;
  readonly #password: string;
  #client: GrpcClient | undefined;
  #closed: string | undefined;

  /**
   * `name` is etcd://[USER:PASSWORD@]HOST[:PORT], or etcds://… for TLS. Throws `UsageError` if it is invalid.
   */
  constructor({ name, options: { username, password, tls }, report }: SourceParts) {
    const { protocol, to, user, secret } = readUrl(name);
    this.#report = report;
    this.#to = to;
    this.#address = formatAddress(to);
    this.#tls = protocol === "etcds" ? (tls ?? {}) : tls;
    this.#password = password ?? secret;
    this.#user = username ?? (user !== "" || this.#password === "" ? user : "root");
  }

  /** Connects and authenticates. */
  async open(targetId: bigint | undefined): Promise<void> {
    this.#client = await GrpcClient.connect(this.#to, this.#tls);
    if (this.#closed !== undefined) this.#client.close(this.#closed);
    if (this.#user !== "") {
      const login = { name: this.#user, password: this.#password };
      const { token } = await this.#client
        .call("Auth/Authenticate", ["AuthenticateRequest", login], "AuthenticateResponse")
        .catch((error: unknown) => {
          // If authentication is disabled, continue without a token.
          if (error instanceof GrpcError && error.message.includes("authentication is not enabled"))
            return { token: "" };
          throw error;
        });
      this.#client.token = token;
    }
    const { header } = await this.#range({ key: Buffer.from([0]), limit: 1n });
    if (header!.cluster_id === targetId)
      throw new UsageError(
        `${this.#address} belongs to the cluster into which its keys would be copied: name another one with --connect`,
      );
  }

  async list(progress: (done: number, total: number) => void): Promise<Listing> {
    for (let tries = 1; ; tries++) {
      try {
        return await this.#list(progress);
      } catch (error) {
        if (tries === triesMax || !(error instanceof GrpcError) || !error.message.includes("compacted"))
          throw error;
      }
    }
  }

  async #list(progress: (done: number, total: number) => void): Promise<Listing> {
    const keys: ListedKey[] = [];
    let revision = 0;
    let limit = pageKeysMin;
    for (let from = Buffer.from([0]); ;) {
      const page = await this.#range({
        key: from,
        range_end: Buffer.from([0]),
        keys_only: true,
        limit: BigInt(limit),
        revision: BigInt(revision),
      });
      for (const { key, create_revision, mod_revision } of page.kvs)
        keys.push({
          name: key.toString("latin1"),
          created: Number(create_revision),
          modified: Number(mod_revision),
        });
      if (revision === 0) {
        revision = Number(page.header!.revision);
        limit = Math.max(pageKeysMin, Math.ceil(Number(page.count) / pagesMax));
      }
      progress(keys.length, keys.length - page.kvs.length + Number(page.count));
      if (!page.more) return { revision, keys };
      from = Buffer.concat([page.kvs.at(-1)!.key, Buffer.from([0])]);
    }
  }

  async read(names: readonly string[]): Promise<(Message<"KeyValue"> | undefined)[]> {
    const requests = Array.from({ length: Math.ceil(names.length / requestKeys) }, (_, i) => {
      const some = names.slice(i * requestKeys, (i + 1) * requestKeys);
      const success = some.map((name) => ({ request_range: { key: Buffer.from(name, "latin1") } }));
      return this.#connected.call("KV/Txn", ["TxnRequest", { success }], "TxnResponse");
    });
    const answers = await Promise.all(requests);
    return answers.flatMap(({ responses }) => responses.map(({ response_range }) => response_range?.kvs[0]));
  }

  async leases(): Promise<LeaseTtl[]> {
    const { leases } = await this.#connected.call(
      "Lease/LeaseLeases",
      ["Nothing", {}],
      "LeaseLeasesResponse",
    );
    return this.ttlsOf(leases.map(({ ID }) => ID));
  }

  async ttlsOf(ids: readonly bigint[]): Promise<LeaseTtl[]> {
    const leases: LeaseTtl[] = [];
    for (let at = 0; at < ids.length; at += leasesAtOnce) {
      const some = ids
        .slice(at, at + leasesAtOnce)
        .map((ID) =>
          this.#connected.call(
            "Lease/LeaseTimeToLive",
            ["LeaseTimeToLiveRequest", { ID }],
            "LeaseTimeToLiveResponse",
          ),
        );
      // etcd rounds the TTL down to whole seconds. Round up, so that no lease expires early.
      for (const { ID, TTL, grantedTTL } of await Promise.all(some))
        if (TTL >= 0n) leases.push({ id: ID, granted: grantedTTL, left: TTL < grantedTTL ? TTL + 1n : TTL });
    }
    return leases;
  }

  async accounts(): Promise<EtcdAccounts> {
    try {
      return { users: await usersOf(this.#connected), roles: await rolesOf(this.#connected) };
    } catch (error) {
      if (!(error instanceof GrpcError)) throw error;
      this.#report.skip(`the users and roles: log in to etcd as root, or use --no-users (${error.message})`);
      return { users: new Map(), roles: new Map() };
    }
  }

  close(reason: string): void {
    this.#closed = reason;
    this.#client?.close(reason);
  }

  get #connected(): GrpcClient {
    return this.#client!;
  }

  async #range(request: Parameters<typeof rangeCall>[0]): Promise<Message<"RangeResponse">> {
    try {
      return await this.#connected.call("KV/Range", rangeCall(request), "RangeResponse");
    } catch (error) {
      if (error instanceof GrpcError && /user name is empty|permission denied/.test(error.message))
        throw new GrpcError(error.status, `${this.#address} ${advice} (${error.message})`);
      throw error;
    }
  }
}

async function usersOf(client: GrpcClient): Promise<EtcdAccounts["users"]> {
  const granted = new Map<string, readonly string[]>();
  const { users } = await client.call("Auth/UserList", ["Nothing", {}], "AuthUserListResponse");
  for (const name of users) {
    const user = await client.call("Auth/UserGet", ["AuthUserGetRequest", { name }], "AuthUserGetResponse");
    granted.set(name, user.roles);
  }
  return granted;
}

async function rolesOf(client: GrpcClient): Promise<EtcdAccounts["roles"]> {
  const permissions = new Map<string, readonly Message<"Permission">[]>();
  const { roles } = await client.call("Auth/RoleList", ["Nothing", {}], "AuthRoleListResponse");
  for (const role of roles.filter((name) => name !== root)) {
    const found = await client.call("Auth/RoleGet", ["AuthRoleGetRequest", { role }], "AuthRoleGetResponse");
    permissions.set(role, found.perm);
  }
  return permissions;
}

function rangeCall(request: {
  readonly key: Buffer;
  readonly range_end?: Buffer;
  readonly keys_only?: boolean;
  readonly limit: bigint;
  readonly revision?: bigint;
}) {
  return ["RangeRequest", request] as const;
}

interface SourceUrl {
  readonly protocol: string;
  readonly to: Address;
  readonly user: string;
  readonly secret: string;
}

function readUrl(text: string): SourceUrl {
  const parts = /^(etcds?):\/\/(?:([^:@/]*)(?::([^@/]*))?@)?([^/@]+)\/?$/i.exec(text);
  const [, protocol = "", user = "", secret = "", host = ""] = parts ?? [];
  const to = parseAddress(host) ?? parseAddress(`${host}:${defaultPort}`);
  if (to === undefined) throw new UsageError(example);
  try {
    return {
      protocol: protocol.toLowerCase(),
      to,
      user: decodeURIComponent(user),
      secret: decodeURIComponent(secret),
    };
  } catch {
    throw new UsageError(example);
  }
}

const example = "the source is not a valid etcd URL: expected etcd://[USER:PASSWORD@]HOST[:PORT]";
const advice =
  "requires a user who can read all keys: set KVORUM_SOURCE_USER and KVORUM_SOURCE_PASSWORD, or pass --source-user and --source-password";
