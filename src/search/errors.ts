/** An invalid command or document. The message is the whole error reply, which in Redis has no code such as ERR. */
export class SearchError extends Error {}

/** A document that exceeds a limit. Unlike one with a value of the wrong type, Redis would index it. */
export class OversizedError extends SearchError {}

/** The error for a feature of Redis that kvorum does not have. */
export function unsupported(feature: string, advice: string = "remove it"): SearchError {
  return new SearchError(`ERR ${feature} is not supported: ${advice}`);
}

/** The error of FT.CREATE that libraries ignore. */
export const indexExists = "Index already exists";
