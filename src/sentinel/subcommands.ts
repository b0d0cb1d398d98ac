import { Glob } from "../base/glob.ts";
import type { Arguments } from "../protocol/arguments.ts";
import type { ClientContext } from "../server/context.ts";
import type { Instance } from "./events.ts";
import type { SentinelHost } from "./host.ts";
import type { Leader } from "./leadership.ts";
import { type Fields, masterFields, replicaFields, sentinelFields, writeFields } from "./replies.ts";

interface Subcommand {
  /** The exact number of arguments, including SENTINEL and the subcommand. Negative means any number. */
  readonly arity: number;
  readonly syntax: string;
  readonly summary: string;
  readonly run: (host: SentinelHost, client: ClientContext, args: Arguments) => void;
}

/** The SENTINEL subcommands, with their help texts. */
export const subcommands: ReadonlyMap<string, Subcommand> = new Map<string, Subcommand>([
  [
    "get-master-addr-by-name",
    named("Return the ip and port of the master; nil: no leader is known here", ({ out }, leader) => {
      if (leader === undefined) {
        out.nullArray();
        return;
      }
      out.array(2);
      out.bulkText(leader.client.host);
      out.bulkText(String(leader.client.port));
    }),
  ],
  [
    "master",
    named("Show the state of the master", ({ out }, leader, { name, view, downMs }) =>
      writeFields(out, masterFields(name, leader, view, downMs)),
    ),
  ],
  ["masters", { arity: 2, syntax: "", summary: "Show the state of all masters: there is one", run: masters }],
  ["replicas", listing("replicas", replicaFields)],
  ["slaves", listing("replicas", replicaFields)],
  ["sentinels", listing("sentinels", sentinelFields)],
  ["ckquorum", named("Check whether a majority of the members can be reached", checkQuorum)],
  [
    "is-master-down-by-addr",
    {
      arity: 6,
      syntax: "<ip> <port> <current-epoch> <runid>",
      summary: "Check if the master at this address is down from the point of view of this member",
      run: isMasterDown,
    },
  ],
  [
    "reset",
    {
      arity: 3,
      syntax: "<pattern>",
      summary: "Return the number of masters whose name matches; there is no state to reset",
      run: ({ name }, { out }, args) => {
        const bytes = Buffer.from(name);
        out.integer(new Glob(args.copyOf(2)).matches(bytes, 0, bytes.length) ? 1 : 0);
      },
    },
  ],
  [
    "myid",
    {
      arity: 2,
      syntax: "",
      summary: "Return the ID of this Sentinel",
      run: ({ view }, { out }) => out.bulkText(view.ownName),
    },
  ],
  [
    "pending-scripts",
    {
      arity: 2,
      syntax: "",
      summary: "List pending scripts: there are none",
      run: (_host, { out }) => out.array(0),
    },
  ],
  [
    "flushconfig",
    {
      arity: 2,
      syntax: "",
      summary: "Do nothing: Sentinel's state comes from the cluster itself",
      run: (_host, { out }) => out.ok(),
    },
  ],
  ...["monitor", "remove", "set", "config", "failover"].map((name): [string, Subcommand] => [
    name,
    { arity: -2, syntax: "...", summary: "Not supported: use kvorum member or kvorum transfer", run: refuse },
  ]),
  ["help", { arity: 2, syntax: "", summary: "Print this help", run: help }],
]);

type Answer = (client: ClientContext, leader: Leader | undefined, host: SentinelHost) => void;

/**
 * Calls `answer` to write the reply once a majority has confirmed the leader, or without a leader after a
 * timeout.
 */
export function answerWithLeader(host: SentinelHost, client: ClientContext, answer: Answer): void {
  let leader: Leader | undefined;
  const found = host.leadership.find().then((confirmed) => {
    leader = confirmed;
  });
  client.late.when(found, () => answer(client, leader, host));
}

/** Defines a subcommand whose only argument is the master name. */
function named(summary: string, answer: Answer): Subcommand {
  return {
    arity: 3,
    syntax: "<master-name>",
    summary,
    run: (host, connection, args) => {
      if (args.text(2) !== host.name) {
        if (args.is(1, "get-master-addr-by-name")) connection.out.nullArray();
        else connection.out.error("ERR No such master with that name");
        return;
      }
      host.recordClientHost(connection.state.remoteAddress);
      answerWithLeader(host, connection, answer);
    },
  };
}

function listing(
  what: "replicas" | "sentinels",
  fieldsOf: (one: Instance, leader: Leader | undefined, view: SentinelHost["view"], downMs: number) => Fields,
): Subcommand {
  return named(`Show the ${what} of the master`, ({ out }, leader, { view, downMs }) => {
    const found = view[what];
    out.array(found.length);
    for (const one of found) writeFields(out, fieldsOf(one, leader, view, downMs));
  });
}

function masters(host: SentinelHost, client: ClientContext): void {
  host.recordClientHost(client.state.remoteAddress);
  answerWithLeader(host, client, ({ out }, leader) => {
    out.array(1);
    writeFields(out, masterFields(host.name, leader, host.view, host.downMs));
  });
}

function checkQuorum({ out }: ClientContext, leader: Leader | undefined, { view }: SentinelHost): void {
  const usable = 1 + view.sentinels.filter(({ isUp }) => isUp).length;
  if (leader !== undefined)
    out.simple(`OK ${usable} usable Sentinels. Quorum and failover authorization can be reached`);
  else
    out.error(
      `NOQUORUM ${usable} usable Sentinels. Not enough available Sentinels to reach the majority and authorize a failover`,
    );
}

function isMasterDown(host: SentinelHost, client: ClientContext, args: Arguments): void {
  const [ip, port] = [args.text(2), args.text(3)];
  answerWithLeader(host, client, ({ out }, leader) => {
    const isLeading = leader?.client.host === ip && String(leader.client.port) === port;
    out.array(3);
    out.integer(isLeading ? 0 : 1);
    out.bulkText("*");
    out.integer(0);
  });
}

function refuse(_host: SentinelHost, { out }: ClientContext): void {
  out.error("ERR a kvorum cluster looks after its leader itself: see kvorum member, and kvorum transfer");
}

function help(_host: SentinelHost, { out }: ClientContext): void {
  const lines = ["SENTINEL <subcommand> [<arg> [value] [opt] ...]. Subcommands are:"];
  for (const [name, { syntax, summary }] of subcommands)
    lines.push(`${name.toUpperCase()} ${syntax}`.trimEnd(), `    ${summary}.`);
  out.array(lines.length);
  for (const line of lines) out.simple(line);
}
