/**
 * The classes of `notify-keyspace-events`, in the order in which Redis shows them, with their events. K and E choose the channels:
 * `__keyspace@0__:key` and `__keyevent@0__:event`.
 */
const eventsByClass: Readonly<Record<string, string>> = {
  g: "del expire persist restore copy_to move_from move_to rename_from rename_to",
  $: "append incrby incrbyfloat pfadd set setbit setrange",
  l: "linsert lpop lpush lrem lset ltrim rpop rpush sortstore",
  s: "sadd sdiffstore sinterstore spop srem sunionstore",
  h: "hdel hexpire hexpired hincrby hincrbyfloat hpersist hset",
  z:
    "georadiusstore geosearchstore zadd zdiffstore zincr zinterstore zpopmax zpopmin zrangestore zrem " +
    "zremrangebylex zremrangebyrank zremrangebyscore zunionstore",
  x: "expired",
  e: "evicted",
  t:
    "xadd xdel xgroup-create xgroup-createconsumer xgroup-delconsumer xgroup-destroy xgroup-setid xsetid " +
    "xtrim",
  // Events of modules, of which there are none here.
  d: "",
  n: "new",
  K: "",
  E: "",
  m: "keymiss",
};

const classByEvent: ReadonlyMap<string, string> = new Map(
  Object.entries(eventsByClass).flatMap(([letter, events]) =>
    events.split(" ").map((event): [string, string] => [event, letter]),
  ),
);

/** The letter of an event's class; undefined if clients are not told of it. */
export function classOf(event: string): string | undefined {
  return classByEvent.get(event);
}

/** What the letter A stands for. */
const all = "g$lshzxetd";

/** Reads the classes that a user has set; undefined if a letter is unknown. */
export function readClasses(text: string): ReadonlySet<string> | undefined {
  const letters = [...text.replaceAll("A", all)];
  return letters.every((letter) => letter in eventsByClass) ? new Set(letters) : undefined;
}

/** The classes as CONFIG GET shows them. As in Redis, A hides the letter n. */
export function showClasses(classes: ReadonlySet<string>): string {
  const isAll = [...all].every((letter) => classes.has(letter));
  const shown = Object.keys(eventsByClass).filter((letter) => classes.has(letter));
  if (!isAll) return shown.join("");
  return `A${shown.filter((letter) => letter !== "n" && !all.includes(letter)).join("")}`;
}

export const unknownClass = "Invalid event class character. Use 'Ag$lshzxeKEtmdn'.";
