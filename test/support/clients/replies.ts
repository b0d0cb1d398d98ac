/**
 * A reply of a mock server. A string is a bulk string, unless it starts with "+" (simple string) or "-"
 * (error).
 */
export type MockReply = string | number | null | readonly MockReply[] | ReadonlyMap<MockReply, MockReply>;

/** Encodes a reply in RESP3. */
export function encodeReply(said: MockReply): string {
  if (said === null) return "_\r\n";
  if (typeof said === "number") return `:${said}\r\n`;
  if (typeof said === "string")
    return /^[+-]/.test(said) ? `${said}\r\n` : `$${Buffer.byteLength(said)}\r\n${said}\r\n`;
  if (said instanceof Map) return `%${said.size}\r\n${[...said].flat().map(encodeReply).join("")}`;
  const list = said as readonly MockReply[];
  return `*${list.length}\r\n${list.map(encodeReply).join("")}`;
}

/** Builds a reply to KVORUM STATUS. */
export function status(
  id: string,
  term: number,
  leader: string,
  members: Readonly<Record<string, string>>,
): MockReply {
  return new Map<MockReply, MockReply>([
    ["id", id],
    ["role", id === leader ? "leader" : "follower"],
    ["term", term],
    ["leader", leader],
    [
      "members",
      Object.entries(members).map(
        ([name, client]) =>
          new Map([
            ["id", name],
            ["client", client],
          ]),
      ),
    ],
  ]);
}
