import { suggestSetting } from "./suggestions.ts";

const prefix = "KVORUM_";
/**
 * Variables of the command line that are not settings, and cause no warning. KVORUM_PASSWORD is not among
 * them, because a user who passes it to a node without a password probably means KVORUM_REQUIREPASS.
 */
const otherVariables: readonly string[] = [
  "KVORUM_CONNECT",
  "KVORUM_USER",
  "KVORUM_READY_FILE",
  "KVORUM_REJOIN_MARKER",
  "KVORUM_REMOVED_EXIT_CODE",
  "KVORUM_SOURCE_USER",
  "KVORUM_SOURCE_PASSWORD",
  "KVORUM_SOURCE_PASSWORD_FILE",
];

/**
 * Returns a warning about unknown KVORUM_… variables, or undefined if there are none. Variables that
 * container platforms derive from a service named kvorum cause no warning.
 */
export function ignoredVariables(
  environment: Readonly<Record<string, string | undefined>>,
  known: readonly string[],
): string | undefined {
  const names = known.map((variable) => variable.slice(prefix.length).toLowerCase().replaceAll("_", "-"));
  const ignored = Object.entries(environment).flatMap(([variable, value = ""]) => {
    if (!variable.startsWith(prefix) || value === "" || isMadeByPlatform(variable, value)) return [];
    if (known.includes(variable) || otherVariables.includes(variable)) return [];
    const word = variable.slice(prefix.length);
    const meant = word === "PASSWORD_FILE" ? "requirepass-file" : suggestSetting(word, names);
    if (meant === undefined) return [variable];
    const right = `${prefix}${meant.toUpperCase().replaceAll("-", "_")}`;
    // If the suggested variable is also set, this one is meant for another program.
    return environment[right] || environment[`${right}_FILE`] ? [] : [`${variable} (did you mean ${right}?)`];
  });
  if (ignored.length === 0) return undefined;
  return `ignored environment variables that belong to no setting: ${ignored.join(", ")}; \`kvorum config\` lists the settings`;
}

/**
 * Whether a container platform generated the variable from a service name. Kubernetes generates
 * KVORUM_SERVICE_HOST, KVORUM_PORT=tcp://… and KVORUM_PORT_6379_TCP_ADDR; Docker links generate KVORUM_NAME
 * and KVORUM_ENV_….
 */
export function isMadeByPlatform(variable: string, value: string): boolean {
  return (
    /_SERVICE_(?:HOST|PORT(?:_\w+)?)$|_PORT_\d+_(?:TCP|UDP|SCTP)(?:_\w+)?$|^KVORUM_(?:\w+_)?ENV_/.test(
      variable,
    ) ||
    /^(?:tcp|udp|sctp):\/\//.test(value) ||
    (variable.endsWith("_NAME") && value.startsWith("/"))
  );
}
