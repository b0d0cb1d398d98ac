import type { Command } from "commander";
import { UsageError } from "../base/errors.ts";
import { KvClientError } from "../client/errors.ts";
import { ownNames } from "../client/options/options.ts";
import { inOwnNames, type Renamed } from "../client/options/own-names.ts";

/**
 * Replaces the URLs in a command's --connect option with their addresses, and sets the options for their user,
 * password, database and TLS. An option on the command line overrides the URL, which overrides a variable.
 */
export function expandUrls(command: Command): void {
  const text = String(command.getOptionValue("connect") ?? process.env.KVORUM_HOST ?? "").trim();
  if (!text.includes("://")) return;
  const { addresses = [], username, password, database, tls } = parseUrls(text);
  // The parser fills in the default port, which would keep --port from applying.
  const hasPort = /:\d+(?:[/,][^@]*)?(?:$|,\w+:\/\/)/.test(text);
  command.setOptionValue(
    "connect",
    addresses.map((name) => (hasPort ? name : name.replace(/:\d+$/, ""))).join(),
  );
  // As in redis-cli, the NAME of redis://NAME@HOST is the password, unless one is given in another way.
  const hasPassword = command.getOptionValue("password") !== undefined || process.env.KVORUM_PASSWORD_FILE;
  const isPassword = /^\w+:\/\/[^:@]+@/.test(text) && !hasPassword;
  const credentials = isPassword ? { password: username } : { user: username, password };
  for (const [name, value] of Object.entries({ ...credentials, db: database?.toString(), tls }))
    if (value !== undefined && command.getOptionValueSource(name) !== "cli")
      command.setOptionValue(name, value);
}

/** Throws `UsageError` for an invalid URL. The message omits the URL, since any part may be a password. */
function parseUrls(text: string): Renamed {
  try {
    return inOwnNames([{ addresses: text }], ownNames);
  } catch (error) {
    if (!(error instanceof KvClientError)) throw error;
    throw new UsageError(
      error.message.includes("two different values")
        ? "--connect: all URLs must have the same user, password and database"
        : "--connect: expected redis://[USER:PASSWORD@]HOST[:PORT][/DATABASE], or rediss:// for TLS, without a query; percent-encode / ? # in a password",
    );
  }
}
