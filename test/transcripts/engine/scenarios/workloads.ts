import { commandWorkloads } from "../../../../bench/load/costed-commands.ts";
import type { Scenario } from "./scenario.ts";

/** Small versions of the benchmark's data sets. A long element gives a collection the encoding of a large one. */
const dataSets: Readonly<Record<string, string>> = {
  key: "MSET<<30: key:# #>>",
  blob: "SET blob <<2000:v>>",
  text: "SET text <<30:v>>",
  hash: "HSET hash<<80: f# #>> large <<4100:v>>",
  user: "<<20:HSET user:# name somebody mail some@example.com visits 1 ; >>DBSIZE",
  list: "RPUSH list<<80: #>> <<4100:0>>",
  set: "SADD set<<80: m#>> <<4100:v>> ; SADD set2<<20: m#0>>",
  zset: "ZADD zset<<100: # m#>> 101 <<4100:v>> ; ZADD zset2<<20: #.5 m#0>>",
  geo: "GEOADD geo<<30: 1.# 1.# m#>>",
  hll: "PFADD hll<<200: #>> ; PFDEBUG TODENSE hll ; PFADD hll2<<20: #>>",
  doc: '<<20:JSON.SET doc:# $ {"visits":1,"load":0.25,"active":true,"tags":["a"],"home":{"city":"Oslo"}} ; >>DBSIZE',
  docs: 'JSON.SET docs $ [<<10:{"name":"somebody","visits":#,"load":0.25,"city":"Oslo"},>>{"visits":0}]',
  stream: "<<30:XADD stream # job v ; >>XGROUP CREATE stream group 0",
  pending:
    "<<30:XADD pending # job v ; >>XGROUP CREATE pending group 0 ; XREADGROUP GROUP group first STREAMS pending >",
};

/** Converts a template of the benchmark to an action, with `number` for its placeholders and with smaller values. */
function toAction(template: string, number: number): string {
  return `multi ${template}`
    .replace(/\[(\{.*?\}\}),.{1000,}/, "[<<10:$1,>>0]")
    .replace(/ \d+\[(.*)\]$/, (_, words) => `<<20: ${words.replace(/\$32|\$[ir]/g, "#")}>>`)
    .replace(/\$(\d+)/g, (_, bytes) => `<<${Math.min(bytes, 2_000)}:v>>`)
    .replace(/(?<=[ -])(100|99|500)\b/g, "20")
    .replaceAll("$i", String(number))
    .replaceAll("$r", String(number + 1))
    .replace(/\$[xy]/g, `1.${number}`);
}

/** The commands of the `command-cost` benchmark, by family. */
export const workloadScenarios: readonly Scenario[] = Object.entries(commandWorkloads).map(
  ([title, workloads]) => {
    const actions = workloads.map(([template], i) => toAction(template, i + 1));
    const words = new Set(actions.flatMap((action) => action.split(/[ :]/)));
    const setup = Object.entries(dataSets).flatMap(([name, commands]) =>
      words.has(name) ? [`alone ${commands}`] : [],
    );
    return { title, versions: 1, actions: [...setup, ...actions] };
  },
);
