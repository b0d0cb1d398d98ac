import { ConnectionError, withDatabaseHint } from "../client/errors.ts";

/** Rewrites a server's rejection of a connection into a message that says what the user can do. */
export function explainConnectionError(error: ConnectionError, where: string, db: number): ConnectionError {
  if (error.code !== "REFUSED") return error;
  if (/^ERR (?:DB index|invalid DB)/.test(error.message)) {
    return new ConnectionError("REFUSED", `${where} has no database ${db}: ${error.message}`);
  }
  if (requiresPassword(error)) {
    return new ConnectionError(
      "REFUSED",
      `NOAUTH ${where} requires a password: set KVORUM_PASSWORD, or pass --password`,
    );
  }
  if (error.message.includes("only connections with TLS")) {
    return new ConnectionError(
      "REFUSED",
      `${where} requires TLS: pass --tls and --tls-ca FILE, and if it requires a client certificate, --tls-cert FILE and --tls-key FILE`,
    );
  }
  return new ConnectionError("REFUSED", `${where} refused this client: ${explainDenial(error.message)}`);
}

/** Adds advice to a server's error message if it denies access to a database. */
export function explainDenial(message: string): string {
  return withDatabaseHint(message, "--db NUMBER");
}

/** Whether the server refused the connection because it needs a password. */
export function requiresPassword(error: unknown): boolean {
  return error instanceof ConnectionError && error.code === "REFUSED" && error.message.startsWith("NOAUTH");
}

/** Whether an error message says that no trusted CA has signed the server's certificate. */
export function isUntrustedCertificate(message: string): boolean {
  return /self.signed certificate|unable to (?:verify|get local issuer)/.test(message);
}

/** Builds the error for when no server is reachable: each server's failure, followed by advice. */
export function noServer(failures: readonly ConnectionError[]): ConnectionError {
  const [first] = failures;
  const reasons = failures.map(({ message }) => message).join("; ");
  if (first?.code !== "UNREACHABLE")
    return failures.length === 1 ? first! : new ConnectionError("UNREACHABLE", reasons);
  return new ConnectionError("UNREACHABLE", `${reasons}; ${adviceFor(reasons)}`);
}

function adviceFor(reasons: string): string {
  if (isUntrustedCertificate(reasons)) return "specify the CA certificate with --tls-ca FILE";
  if (reasons.includes("certificate has expired"))
    return "replace the expired certificate file, which needs no restart";
  if (/host name|DNS/.test(reasons)) return "specify another address with --connect HOST:PORT";
  return "if the node has stopped, start it again with the same data directory and settings; if it is elsewhere, specify its address with --connect HOST:PORT";
}
