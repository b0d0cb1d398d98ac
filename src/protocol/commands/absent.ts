/** The commands and subcommands of Redis 6 to 8 and of Valkey that kvorum does not have. */
const absentCommands: ReadonlySet<string> = new Set([
  ...words(`asking failover stralgo
    sentinel host: post clusterscan trimslots sflush xcfgset xidmprecord hotkeys client|import-source
    arcount ardel ardelrange arget argetrange argrep arinfo arinsert arlastitems arlen armget armset arnext arop
    arring arscan arseek arset vadd vcard vdim vemb vgetattr vinfo vismember vlinks vrandmember vrange vrem vsetattr
    vsim`),
  ...words("get help reset start stop").map((name) => `hotkeys|${name}`),
  ...words("load loadex unload").map((name) => `module|${name}`),
  ...words(`addslots addslotsrange bumpepoch cancelslotmigrations count-failure-reports countkeysinslot delslots
    delslotsrange failover flushslot flushslots forget getkeysinslot getslotmigrations links meet migrateslots
    migration myshardid replicas replicate reset saveconfig set-config-epoch setslot slaves slot-stats
    syncslots`).map((name) => `cluster|${name}`),
]);

/** The ACL categories of Redis 8's modules and of its array type. */
const absentCategories: ReadonlySet<string> = new Set(
  words("@array @bloom @cms @cuckoo @json @search @tdigest @timeseries @topk"),
);

/**
 * Whether Redis or Valkey has a command or ACL category of this name, which kvorum lacks. The name is written as
 * in an ACL rule, in lower case: "replicaof", "cluster|meet", "@json". Commands of modules have a dot in their name.
 */
export function isAbsentName(name: string): boolean {
  return absentCommands.has(name) || absentCategories.has(name) || /^\w+\.[\w.-]+(?:\|[\w-]+)?$/.test(name);
}

function words(text: string): string[] {
  return text.split(/\s+/);
}
