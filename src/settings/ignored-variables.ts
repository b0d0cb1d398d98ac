import { suggestSetting } from "./suggestions.ts";

const prefix = "KVORUM_";
/**
 * Variables of the command-line client, which a node ignores without a warning. KVORUM_PASSWORD is not among
 * them, because a user who passes it to a node probably means KVORUM_REQUIREPASS.
 */
const clientVariables: readonly string[] = [
  "KVORUM_CONNECT",
  "KVORUM_USER",
  "KVORUM_SOURCE_USER",
  "KVORUM_SOURCE_PASSWORD",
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
    if (known.includes(variable) || clientVariables.includes(variable)) return [];
    const meant = suggestSetting(variable.slice(prefix.length), names);
    if (meant === undefined) return [variable];
    const right = `${prefix}${meant.toUpperCase().replaceAll("-", "_")}`;
    // If the suggested variable is also set, this one is meant for another program (such as KVORUM_PASSWORD
    // for clients).
    return environment[right] ? [] : [`${variable} (did you mean ${right}?)`];
  });
  if (ignored.length === 0) return undefined;
  return `ignored environment variables that belong to no setting: ${ignored.join(", ")}; \`kvorum config\` lists the settings`;
}

/**
 * Whether a container platform generated the variable from a service name. Kubernetes generates
 * KVORUM_SERVICE_HOST, KVORUM_PORT=tcp://… and KVORUM_PORT_6379_TCP_ADDR; Docker links generate KVORUM_NAME
 * and KVORUM_ENV_….
 */
function isMadeByPlatform(variable: string, value: string): boolean {
  return (
    /_SERVICE_(?:HOST|PORT(?:_\w+)?)$|_PORT_\d+_(?:TCP|UDP|SCTP)(?:_\w+)?$|^KVORUM_(?:\w+_)?ENV_/.test(
      variable,
    ) ||
    /^(?:tcp|udp|sctp):\/\//.test(value) ||
    (variable.endsWith("_NAME") && value.startsWith("/"))
  );
}
