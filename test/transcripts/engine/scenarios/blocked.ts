import { Chance } from "../../../support/chance.ts";
import { queued, type Scenario } from "./scenario.ts";

/** The placeholders of the templates below. K is a list, and N numbers a blocked command. */
const choices: Readonly<Record<string, readonly string[]>> = {
  K: ["q", "q", "r"],
  E: ["a", "b", "c"],
  END: ["LEFT", "RIGHT"],
  N: ["1", "2", "3", "4"],
  MS: ["2", "7", "5000"],
  SEEN: ["", "", "", " SEEN 1 1", " SEEN 900 0"],
};

const waits = [
  "BLPOP $K 0",
  "BRPOP q r 0",
  "BLMPOP 0 1 $K $END COUNT 2",
  "BLMOVE $K $K $END $END 0",
  "BZMPOP 0 1 z MAX COUNT 2",
  "XREAD BLOCK 0 STREAMS s $",
  "XREADGROUP GROUP g c$N BLOCK 0 STREAMS s t > >",
  "XREADGROUP GROUP g c$N BLOCK 0 CLAIM $MS STREAMS s >",
].map((command) => `KVORUM WAIT n$N 0$SEEN ${command}`);

const writes = ["RPUSH $K $E $E $E", "LPUSH $K $E", "ZADD z 1 $E 2 $E", "XADD s * f v", "XADD t * f v"];

const changes = [
  "LPOP $K",
  "DEL $K",
  "RENAME $K $K",
  "LREM $K 1 $E",
  "ZREM z $E",
  "PEXPIRE $K $MS",
  "PERSIST $K",
  "MOVE $K 1",
  "SWAPDB 0 1 ; RPUSH $K $E ; SWAPDB 1 0",
  `EXEC 0 ${queued(0, "RENAME q r ; LREM r 0 a")}`,
  `KVORUM SCRIPTTIME 1 ; EVAL 'redis.call("DEL", "$K") while true do end' 0`,
];

/** The revision of an offer is not known here, so KVORUM CONFIRM names all that it can have. */
const ends = ["KVORUM UNBLOCK GONE $N $N", "KVORUM UNBLOCK TIMEOUT $N", "KVORUM CONFIRM<<99: $N #>>"];

/** Each scenario begins with two tickets, whose revisions follow those of the groups. */
const tickets = "KVORUM TRACK q 0 ; KVORUM TRACK r 0";
const returns = ["KVORUM RETURN q 3 $END $N-0 $E $N-1 $E", "KVORUM RETURN r 4 $END $N0-0 $E"];

/** Returns random log entries that block commands, serve them, change their keys and undo their replies. */
function blockedScenario(seed: number, hasTickets: boolean): Scenario {
  const chance = new Chance(seed);
  const kinds = [waits, waits, writes, changes, changes, ends, ...(hasTickets ? [returns] : [])];
  const command = (): string =>
    chance.pick(chance.pick(kinds)).replace(/\$([A-Z]+)/g, (_, name: string) => chance.pick(choices[name]!));
  const entries = (): string[] => Array.from({ length: 12 }, () => `entry ${command()} ; ${command()}`);
  return {
    title: `random blocked commands: ${seed}`,
    versions: hasTickets ? 11 : 9,
    actions: [
      "entry XGROUP CREATE s g 0 MKSTREAM ; XGROUP CREATE t g 0 MKSTREAM",
      ...(hasTickets ? [`entry ${tickets}`] : []),
      ...entries(),
      "reload",
      ...entries(),
      "entry KVORUM PRESENT n1",
    ],
  };
}

export const blockedScenarios: readonly Scenario[] = [1, 2, 3, 4, 5, 6].map((seed) =>
  blockedScenario(seed, seed > 3),
);
