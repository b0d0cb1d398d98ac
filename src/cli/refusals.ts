import { ConnectionError } from "../client/errors.ts";

/** Adds to a server's refusal what the user can do about it. */
export function inWords(error: ConnectionError, where: string, db: number): ConnectionError {
  if (error.code !== "REFUSED") return error;
  if (/^ERR (?:DB index|invalid DB)/.test(error.message)) {
    return new ConnectionError("REFUSED", `${where} has no database ${db}: ${error.message}`);
  }
  if (wantsPassword(error)) {
    return new ConnectionError(
      "REFUSED",
      `NOAUTH ${where} wants a password: set KVORUM_PASSWORD, or give --password`,
    );
  }
  return new ConnectionError("REFUSED", `${where} refused this client: ${error.message}`);
}

/** Whether the server refused the connection because it needs a password. */
export function wantsPassword(error: unknown): boolean {
  return error instanceof ConnectionError && error.code === "REFUSED" && error.message.startsWith("NOAUTH");
}

/** The error when no server could be connected to: the reason of each, and what the user can do. */
export function noServer(failures: readonly ConnectionError[]): ConnectionError {
  const [first] = failures;
  const reasons = failures.map(({ message }) => message).join("; ");
  if (first?.code !== "UNREACHABLE")
    return failures.length === 1 ? first! : new ConnectionError("UNREACHABLE", reasons);
  const advice =
    "if the node has stopped, start it again with the same data directory and settings; if it is elsewhere, say where with --connect HOST:PORT";
  return new ConnectionError("UNREACHABLE", `${reasons}; ${advice}`);
}
