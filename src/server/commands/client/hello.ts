import { defaultUser } from "../../../engine/state/users/users.ts";
import type { Arguments } from "../../../protocol/arguments.ts";
import { isLedBySelf, standingOf } from "../../cluster/standing.ts";
import type { ClientContext, LocalHandler } from "../../context.ts";
import { errorOf, integerAt, syntaxError } from "../reading.ts";
import { nameProblem } from "./names.ts";

/** AUTH and HELLO: a client gives its password, and chooses its protocol. */
export const helloHandlers: Readonly<Record<string, LocalHandler>> = { auth, hello };

/** The version of Redis that clients are told, so that they use its commands. */
export const redisVersion = "7.0.15";

export const wrongPassword: string = "WRONGPASS invalid username-password pair or user is disabled.";
export const noPassword: string =
  "ERR AUTH <password> called without any password configured for the default user. " +
  "Are you sure your configuration is correct?";
const noNumber = "ERR Protocol version is not an integer or out of range";
const notAuthenticated =
  "NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO AUTH <user> <pass> " +
  "option can be used to authenticate the client and select the RESP protocol version at the same time";

/** `AUTH password` for the user "default", and `AUTH user password`. */
function auth(client: ClientContext, args: Arguments): void {
  const { out, server } = client;
  const name = args.count === 2 ? defaultUser : args.text(1);
  if (args.count > 3) out.error(syntaxError);
  else if (args.count === 2 && !server.access.needsPassword) out.error(noPassword);
  else
    answer(client, logIn(client, name, args.copyOf(args.count - 1)), (problem) => {
      if (problem === "") out.ok();
      else out.error(problem);
    });
}

/** Answers at once or later, as the result comes. */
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

/** Logs a client in. Gives an error, or "": later, if the password is compared with slow hashes or others were wrong before. */
function logIn(client: ClientContext, name: string, password: Buffer): string | Promise<string> {
  const { access } = client.server;
  const caller = access.callerOf(client.state);
  if (!client.mayAnswerLater && !access.logins.isPrompt(caller, name))
    return "ERR log in outside of a transaction";
  const result = access.logins.check(caller, name, password);
  const judge = (isRight: boolean): string => {
    if (isRight) access.logIn(client.state, name);
    else access.note(client, "auth", client.state.lastCommand.toUpperCase(), name);
    return isRight ? "" : wrongPassword;
  };
  return typeof result === "boolean" ? judge(result) : result.then(judge);
}

/** HELLO [protover [AUTH username password] [SETNAME name]] */
function hello(client: ClientContext, args: Arguments): void {
  const { out, server, state } = client;
  let { protocol } = out;
  if (args.count > 1) {
    const wanted = integerAt(args, 1);
    if (wanted !== 2 && wanted !== 3) {
      out.error(wanted === undefined ? noNumber : "NOPROTO unsupported protocol version");
      return;
    }
    protocol = wanted;
  }
  answer(client, followOptions(client, args, 2), (problem) => {
    if (problem !== "") out.error(problem);
    else if (server.mustAuthenticate(state)) out.error(notAuthenticated);
    else {
      out.protocol = protocol;
      // RESP2 has no push messages.
      if (protocol === 2) state.endKeyWatches();
      introduce(client);
    }
  });
}

/**
 * Carries out the options of HELLO from argument `first` on, in order, as Redis does: those before a wrong one take effect. Gives an
 * error, or "".
 */
function followOptions(client: ClientContext, args: Arguments, first: number): string | Promise<string> {
  for (let i = first; i < args.count; i++) {
    const more = args.count - 1 - i;
    if (args.is(i, "auth") && more >= 2) {
      const result = logIn(client, args.text(i + 1), args.copyOf(i + 2));
      if (typeof result !== "string") {
        const kept = args.copy();
        return result.then((problem) => (problem === "" ? followOptions(client, kept, i + 3) : problem));
      }
      if (result !== "") return result;
      i += 2;
    } else if (args.is(i, "setname") && more >= 1) {
      i++;
      const problem = nameProblem(args, i, "Client names");
      if (problem !== "") return problem;
      client.state.name = args.text(i);
    } else {
      return `ERR Syntax error in HELLO option '${args.quoted(i).slice(0, 128)}'`;
    }
  }
  return "";
}

function introduce({ out, state, server }: ClientContext): void {
  const standing = standingOf(server);
  out.map(7);
  out.bulkText("server");
  out.bulkText("redis");
  out.bulkText("version");
  out.bulkText(redisVersion);
  out.bulkText("proto");
  out.integer(out.protocol);
  out.bulkText("id");
  out.integer(state.id);
  out.bulkText("mode");
  out.bulkText(standing?.isCluster ? "cluster" : "standalone");
  out.bulkText("role");
  out.bulkText(isLedBySelf(standing) ? "master" : "replica");
  out.bulkText("modules");
  out.array(0);
}
