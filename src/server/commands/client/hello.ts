import { defaultUser } from "../../../engine/state/users/users.ts";
import { redisVersion } from "../../../engine/version.ts";
import type { Arguments } from "../../../protocol/arguments.ts";
import { isLedBySelf, redisTopologyOf } from "../../cluster/topology.ts";
import type { ClientContext, LocalHandler, ServerContext } from "../../context.ts";
import { writeTopology } from "../cluster/status.ts";
import { modules, writeModules } from "../info/modules.ts";
import { errorOf, syntaxError } from "../parsing.ts";
import { nameProblem } from "./names.ts";

/** The parts of AUTH and HELLO that differ between the Redis port and the Sentinel port. */
export interface LoginDialect {
  /** The "object" field of the ACL LOG entry for a wrong password. Defaults to the command name. */
  readonly logObject?: string;
  /** The error of HELLO for a protocol version that is not a number. */
  readonly notANumber: string;
  /** The error of HELLO for a client that is not authenticated. */
  readonly notAuthenticated: string;
  /**
   * Whether clients need not authenticate. They then get the replies of a Redis without a password, except that valid
   * credentials are accepted too.
   */
  readonly isOptional?: boolean;
  /** The fields of the HELLO reply that describe the server. */
  describe(server: ServerContext, state: ClientContext["state"]): Readonly<Record<string, string>>;
  /** Writes the reply to `HELLO protover TOPOLOGY`, on a port that has this form. */
  writeTopology?(client: ClientContext): void;
}

/** AUTH and HELLO: a client authenticates and selects its protocol. */
export function loginHandlers(dialect: LoginDialect): Readonly<Record<"auth" | "hello", LocalHandler>> {
  return {
    auth: (client, args) => auth(client, args, dialect),
    hello: (client, args) => hello(client, args, dialect),
  };
}

export const unsupportedProtocol = "NOPROTO unsupported protocol version";

export const helloHandlers: Readonly<Record<string, LocalHandler>> = loginHandlers({
  notANumber: "ERR Protocol version is not an integer or out of range",
  notAuthenticated:
    "NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO AUTH <user> <pass> " +
    "option can be used to authenticate the client and select the RESP protocol version at the same time",
  describe(server, state) {
    const topology = redisTopologyOf(server);
    return {
      mode: topology?.isCluster ? "cluster" : "standalone",
      role: isLedBySelf(topology) ? "master" : "replica",
      ...slotsOf(server, state),
    };
  },
  writeTopology,
});

const wrongPassword = "WRONGPASS invalid username-password pair or user is disabled.";
const noPassword =
  "ERR AUTH <password> called without any password configured for the default user. " +
  "Are you sure your configuration is correct?";

/** `AUTH password` for the user "default", and `AUTH user password`. */
function auth(client: ClientContext, args: Arguments, dialect: LoginDialect): void {
  const { out, server } = client;
  const name = args.count === 2 ? defaultUser : args.text(1);
  const rejection = dialect.isOptional && args.count === 2 ? noPassword : rejectionOf(name, dialect);
  if (args.count > 3) out.error(syntaxError);
  else if (args.count === 2 && !server.access.needsPassword && !server.access.early.lacksUsers)
    out.error(noPassword);
  else
    answer(client, logIn(client, name, args.copyOf(args.count - 1), dialect, rejection), (problem) => {
      if (problem === "") out.ok();
      else out.error(problem);
    });
}

/** Returns the error for a wrong password, or "" if the client continues without being authenticated. */
function rejectionOf(name: string, { isOptional }: LoginDialect): string {
  return isOptional && name === defaultUser ? "" : wrongPassword;
}

function mustLogIn({ server, state }: ClientContext, { isOptional }: LoginDialect): boolean {
  return !isOptional && server.access.isUnauthenticated(state);
}

/** Calls `write` with the result, immediately or when its promise settles. */
function answer(
  { late }: ClientContext,
  result: string | Promise<string>,
  write: (problem: string) => void,
): void {
  if (typeof result === "string") write(result);
  else {
    let problem = "";
    const work = result.then((found) => {
      problem = found;
    });
    late.when(work, (failure) => write(failure === undefined ? problem : errorOf(failure)));
  }
}

/**
 * Authenticates a client, and returns an error or "". The result is a promise if the password needs a slow
 * hash, or is delayed by earlier failures.
 */
function logIn(
  client: ClientContext,
  name: string,
  password: Buffer,
  dialect: LoginDialect,
  rejection: string = rejectionOf(name, dialect),
): string | Promise<string> {
  const { access } = client.server;
  const caller = access.callerOf(client.state);
  if (!client.mayAnswerLater && !access.logins.isPrompt(caller, name))
    return "ERR log in outside of a transaction";
  const result = access.logins.check(caller, name, password);
  const applyResult = (isRight: boolean): string => {
    if (isRight) access.logIn(client.state, name, password);
    else access.logDenial(client, "auth", dialect.logObject ?? client.state.lastCommand.toUpperCase(), name);
    return isRight ? "" : rejection;
  };
  return typeof result === "boolean" ? applyResult(result) : result.then(applyResult);
}

/** HELLO [protover [AUTH username password] [SETNAME name]], and HELLO protover TOPOLOGY */
function hello(client: ClientContext, args: Arguments, dialect: LoginDialect): void {
  const { out, server, state } = client;
  let { protocol } = out;
  if (args.count > 1) {
    const wanted = args.integer(1);
    if (wanted !== 2 && wanted !== 3) {
      out.error(wanted === undefined ? dialect.notANumber : unsupportedProtocol);
      return;
    }
    protocol = wanted;
  }
  const writeOther = args.count === 3 && args.is(2, "topology") ? dialect.writeTopology : undefined;
  answer(client, writeOther ? "" : applyOptions(client, args, dialect), (problem) => {
    if (problem !== "") out.error(problem);
    else if (mustLogIn(client, dialect)) out.error(dialect.notAuthenticated);
    else {
      out.protocol = protocol;
      // RESP2 has no push messages.
      if (protocol === 2) state.endKeyWatches();
      if (writeOther) writeOther(client);
      else writeHelloReply(client, dialect.describe(server, client.state));
    }
  });
}

/**
 * Applies the options of HELLO, and returns an error or "". As in Redis, the last of a repeated option counts, and
 * nothing changes after an error.
 */
function applyOptions(
  client: ClientContext,
  args: Arguments,
  dialect: LoginDialect,
): string | Promise<string> {
  let userAt = 0;
  let name: string | undefined;
  for (let i = 2; i < args.count; i++) {
    const more = args.count - 1 - i;
    if (args.is(i, "auth") && more >= 2) {
      userAt = i + 1;
      i += 2;
    } else if (args.is(i, "setname") && more >= 1) {
      const problem = nameProblem(args, ++i, "Client names");
      if (problem !== "") return problem;
      name = args.text(i);
    } else {
      return `ERR Syntax error in HELLO option '${args.quoted(i).slice(0, 128)}'`;
    }
  }
  const setName = (problem: string): string => {
    if (problem === "" && name !== undefined && !mustLogIn(client, dialect)) client.state.name = name;
    return problem;
  };
  const result = userAt === 0 ? "" : logIn(client, args.text(userAt), args.copyOf(userAt + 1), dialect);
  return typeof result === "string" ? setName(result) : result.then(setName);
}

/** Returns the field `slots` if commands such as SCAN cover only this shard. Every user may read it with HELLO. */
function slotsOf({ replica }: ClientContext["server"], state: ClientContext["state"]): { slots?: string } {
  const { isSharded, ownership } = replica.store.shard;
  return isSharded && state.hasClusterSemantics ? { slots: `${ownership.first}-${ownership.last}` } : {};
}

function writeHelloReply({ out, state }: ClientContext, description: Readonly<Record<string, string>>): void {
  const fields = Object.entries({
    server: "redis",
    version: redisVersion,
    proto: out.protocol,
    id: state.id,
    ...description,
  });
  out.map(fields.length + 1);
  for (const [name, value] of fields) {
    out.bulkText(name);
    if (typeof value === "number") out.integer(value);
    else out.bulkText(value);
  }
  out.bulkText("modules");
  writeModules(out, description.mode === "sentinel" ? [] : modules);
}
