import { request as httpRequest } from "node:http";
import { connect as connectHttp2 } from "node:http2";
import { connect, type Socket } from "node:net";
import { type ConnectionOptions, connect as connectTls } from "node:tls";
import { type Hello, releaseFields } from "../../src/peers/hello.ts";
import { ask } from "../../src/peers/requests.ts";
import { ClusterSecrets } from "../../src/peers/secrets.ts";
import { systemClock } from "../../src/platform/clock.ts";
import { systemDialer } from "../../src/platform/net/net-connect.ts";
import { restTokenOf } from "../../src/server/access/rest-token.ts";

/** The value of the key "b", which belongs to shard 0. */
export const secretValue = "classified";

/** The ports of a machine's member of shard 0. Those of shard 1 are one higher. */
export const ports = {
  client: 7000,
  etcd: 7100,
  http: 7200,
  metrics: 7300,
  sentinel: 7400,
  rest: 7500,
  peer: 17000,
} as const;

/** One attempt to get data from a member. */
export interface Attempt {
  readonly host: string;
  readonly shard: number;
  readonly socketPath: string;
  readonly user: string;
  readonly password: string | undefined;
  readonly tls: ConnectionOptions | undefined;
}

/** Resolves with whether a port has served the request. */
type Probe = (attempt: Attempt) => Promise<boolean>;

/** The ports of every member. */
export const shardProbes: Readonly<Record<string, Probe>> = {
  redis: (a) => hasValue(converse(open(a, ports.client), a, ["GET b"])),
  "redis, stale read": (a) => hasValue(converse(open(a, ports.client), a, ["READONLY", "GET b"])),
  text: (a) => hasValue(converse(open(a, ports.client), a, ["GET b"], (line) => `${line}\n`)),
  dashboard: (a) => hasValue(http(a, ports.http, "/api/commands", { commands: [["GET", "b"]] })),
  rest: (a) => hasValue(http(a, ports.rest, "/", ["GET", "b"], a.password && `Bearer ${restToken(a)}`)),
  "rest, token in the query": (a) =>
    hasValue(http(a, ports.rest, `/get/b${a.password ? `?_token=${restToken(a)}` : ""}`, undefined, "")),
  "http metrics": async (a) => (await http(a, ports.http, "/metrics")).includes("# HELP"),
};

/** The command that creates the index of `searchProbes`, and one that adds a document. */
export const indexSetup: readonly string[] = ["FT.CREATE i SCHEMA t TAG", `HSET doc t ${secretValue}`];

const query = ["FT.SEARCH", "i", "*"];
const hasReply = async (a: Attempt, line: string, reply: RegExp): Promise<boolean> =>
  reply.test(await converse(open(a, ports.client), a, [line]));

/** The search commands, in a cluster with one shard. None changes the index. */
export const searchProbes: Readonly<Record<string, Probe>> = {
  "FT.SEARCH": (a) => hasValue(converse(open(a, ports.client), a, [query.join(" ")])),
  "FT.SEARCH, dashboard": (a) => hasValue(http(a, ports.http, "/api/commands", { commands: [query] })),
  "FT.SEARCH, rest": (a) => hasValue(http(a, ports.rest, "/", query, a.password && `Bearer ${restToken(a)}`)),
  "FT.AGGREGATE": (a) => hasValue(converse(open(a, ports.client), a, ["FT.AGGREGATE i * LOAD *"])),
  "FT.CURSOR": (a) => hasReply(a, "FT.CURSOR READ i 1", /Cursor not found/),
  "FT.INFO": (a) => hasReply(a, "FT.INFO i", /num_docs/),
  "FT._LIST": (a) => hasReply(a, "FT._LIST", /^i\r$/m),
  "FT.CREATE": (a) => hasReply(a, indexSetup[0]!, /already exists/),
  "FT.DROPINDEX": (a) => hasReply(a, "FT.DROPINDEX other DD", /Unknown Index name/),
};

/** The ports of a member of shard 0. */
export const homeProbes: Readonly<Record<string, Probe>> = {
  ...shardProbes,
  "unix socket": (a) => hasValue(converse(connect(a.socketPath), a, ["GET b"])),
  sentinel: async (a) =>
    (await converse(open(a, ports.sentinel), a, ["SENTINEL MASTERS"])).includes("quorum"),
  "etcd metrics": async (a) => (await http(a, ports.etcd, "/metrics")).includes("# HELP"),
  "etcd gateway": async (a) =>
    (await http(a, ports.etcd, "/v3/kv/range", { key: btoa("b") }, await etcdToken(a))).includes(
      btoa(secretValue),
    ),
  "etcd gRPC": async (a) => {
    const authorization = await etcdToken(a);
    const session = connectHttp2(`http://${a.host}`, { createConnection: () => open(a, ports.etcd, "h2") });
    const call = session
      .on("error", () => {})
      .request({
        ...{ ":method": "POST", ":path": "/etcdserverpb.KV/Range", "content-type": "application/grpc" },
        ...(authorization && { token: authorization }),
      });
    // A frame with a RangeRequest for the key "b".
    call.end("\0\0\0\0\x03\x0a\x01b");
    return hasValue(readAll(call)).finally(() => session.destroy());
  },
};

/** Resolves with whether the peer port answers the first request of a new node that has this cluster secret. */
export function answersPeer({ host, shard }: Attempt, secret: string): Promise<boolean> {
  const own: Hello = {
    ...{
      ...releaseFields,
      purpose: "ask",
      cluster: "",
      id: "new",
      peer: `${host}:1`,
      client: `${host}:2`,
    },
    ...{ incarnation: "0".repeat(16), boot: 1, run: "0".repeat(16), nonce: "0".repeat(32) },
  };
  const parts = { own, secrets: new ClusterSecrets(secret), dialer: systemDialer, clock: systemClock };
  return ask({ host, port: ports.peer + shard }, { type: "who" }, parts).then(
    () => true,
    () => false,
  );
}

export function open({ host, shard, tls }: Attempt, base: number, protocol: string = "http/1.1"): Socket {
  const address = { host, port: base + shard };
  return tls ? connectTls({ ...address, ...tls, ALPNProtocols: [protocol] }) : connect(address);
}

/** Logs in if there is a password, sends commands, and resolves with all replies. */
export function converse(
  socket: Socket,
  { user, password }: Attempt,
  lines: readonly string[],
  encode: (line: string) => string = encodeResp,
): Promise<string> {
  socket.write([...(password ? [`AUTH ${user} ${password}`] : []), ...lines, "QUIT"].map(encode).join(""));
  return readAll(socket);
}

/** Resolves with the body of the response, or with "" if the connection fails. */
export function http(
  attempt: Attempt,
  port: number,
  path: string,
  body?: object,
  authorization: string | undefined = attempt.password &&
    `Basic ${btoa(`${attempt.user}:${attempt.password}`)}`,
): Promise<string> {
  const headers = { "content-type": "application/json", ...(authorization && { authorization }) };
  const options = {
    path,
    headers,
    method: body ? "POST" : "GET",
    createConnection: () => open(attempt, port),
  };
  return new Promise((resolve) => {
    httpRequest({ ...options, host: attempt.host, port }, (response) => resolve(readAll(response)))
      .on("error", () => resolve(""))
      .end(JSON.stringify(body));
  });
}

function restToken({ user, password = "" }: Attempt): string {
  return user === "default" ? password : restTokenOf({ user, password: Buffer.from(password) });
}

async function etcdToken(attempt: Attempt): Promise<string> {
  const { user: name, password } = attempt;
  const reply =
    password && (await http(attempt, ports.etcd, "/v3/auth/authenticate", { name, password }, ""));
  return /"token":"(.*?)"/.exec(reply ?? "")?.[1] ?? "";
}

function encodeResp(line: string): string {
  const words = line.split(" ");
  return `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join("")}`;
}

function readAll(stream: NodeJS.ReadableStream): Promise<string> {
  const chunks: Buffer[] = [];
  stream.on("data", (chunk: Buffer) => chunks.push(chunk)).on("error", () => {});
  return new Promise((resolve) => stream.on("close", () => resolve(Buffer.concat(chunks).toString())));
}

async function hasValue(reply: Promise<string>): Promise<boolean> {
  return (await reply).includes(secretValue);
}
