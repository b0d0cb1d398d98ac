/** What a server does for its clients: connections, replies, messages, users, settings and statistics. */
export const clientLimits = {
  /** Client connections, Redis' default maxclients. */
  clientsMax: 10_000,
  /** Open files that no accepted connection takes, where the process may have twice as many: some 25 of Node.js, those of
   * the log, of snapshots and of backups, and connections to other members. */
  filesKept: 64,
  /** Accepted connections beyond maxclients: those of members, and of clients that are told that there is no room, or
   * whose last replies are on their way. */
  connectionsKept: 32,
  /** One read from a socket; every connection reads into the same buffer. */
  receiveBytes: 65_536, // 64 KiB
  /** Bytes of requests that one connection may have carried out in one turn of the event loop before the
   * others get theirs: about 2 ms of the smallest commands. */
  turnBytesMax: 65_536, // 64 KiB
  /** Time that commands of one connection may take in one turn before the others get theirs; the last one may go
   * over. Those that are too quick for a look at the clock are not in it: turnBytesMax is for them. */
  turnMsMax: 5,
  /** Subscribers to which messages are sent in one turn, each with a call of the system: about 0.3 ms. */
  subscribersToldPerTurn: 32,
  /** Replies are handed to the socket at the end of a turn, and before that when so many wait: then the other connections come first. */
  outputFlushBytes: 131_072, // 128 KiB
  /** Buffers for replies that are kept for the next connection: those of 1,024 connections in one turn. */
  outputSpareBytes: 16_777_216, // 16 MiB
  /** Replies of one connection that are held until the replica has answered what came before them: about 5,000. Later
   * ones in the pipeline wait as all other commands do. */
  heldReplyBytesMax: 1_048_576, // 1 MiB
  /** Unsent replies beyond which a connection is not read from. */
  outputHighWaterBytes: 1_048_576, // 1 MiB
  /** Unsent replies beyond which a client is cut off, as Redis' client-output-buffer-limit does. */
  outputBytesMax: 268_435_456, // 256 MiB
  /** Unsent bytes beyond which a client that has subscribed to messages is cut off, by default, as in Redis: above the first at once,
   * above the second after some time. */
  messageOutputBytesMax: 33_554_432, // 32 MiB
  messageOutputBytesSoft: 8_388_608, // 8 MiB
  messageOutputMsMax: 60_000,
  /** Hosts whose clients have asked Sentinel for the master. Clients of further ones stay connected when the lead is lost. */
  sentinelAskersMax: 10_000,
  /** Subscriptions of all clients of a node: some 512 MiB. */
  subscriptionsMax: 1_000_000,
  /** Steps that any Pub/Sub pattern may take on any channel name: more than ordinary patterns need for names of several hundred bytes. */
  channelGlobSteps: 1_024,
  /** Further steps that all patterns may take together in one event loop iteration, or in one PUBSUB CHANNELS: about 100 ms. */
  channelGlobExtraStepsMax: 33_554_432,
  /** Memory of the table of keys of which clients have copies (CLIENT TRACKING): above a million keys. Beyond that, clients are told
   * to drop some. */
  trackedBytesMax: 134_217_728, // 128 MiB
  /** Copies that a KvClient keeps with `cache`. Beyond that, the oldest go. */
  clientCacheBytesMax: 67_108_864, // 64 MiB
  /** Reads that a KvClient answers from copies in one turn of the event loop: about a millisecond. */
  clientCopiesPerTurn: 1_000,
  /** Prefixes of one client with CLIENT TRACKING BCAST: each is compared with all others. */
  trackedPrefixesMax: 1_000,
  /** Memory that all clients may take together, in percent of the machine's. Beyond that, clients that take the most are
   * disconnected. Ordinary use needs far less, and the rest stays for the data. */
  clientsPercent: 10,
  /** The least that all clients together may be allowed to hold, as in Redis: with less, no client could send the command to
   * allow more. */
  clientsBytesMin: 131_072, // 128 KiB
  /** Memory that an idle client takes, as measured: its socket and its connection. */
  clientBytes: 8_192, // 8 KiB
  /** Time for which a closing connection still reads and drops what its client sends: if it closed at once, replies on their
   * way to the client would be lost. */
  lingerMsMax: 1_000,
  /** A shutdown waits this long for clients to take their replies. */
  shutdownMsMax: 5_000,

  /** Names in one COMMAND INFO or COMMAND DOCS: more than there are commands, and under 10 ms. */
  commandNamesMax: 512,
  /** Names that a client gives itself or its library: CLIENT LIST shows them all. */
  clientNameBytesMax: 1_024,
  /** Ids in one CLIENT LIST: as many as there are clients, about 20 ms. */
  clientIdsMax: 10_000,
  /** Users of a cluster, and the rules of one: more than teams have, and read again by each node with every change of a user. */
  usersMax: 10_000,
  userBytesMax: 65_536,
  /** Logins of one connection of etcd that wait for each other: some seconds. */
  loginsWaitingMax: 100,
  /** Different passwords that wait for their slow hash: of one host, about a second, and of all hosts, which take turns. */
  hashesOfHostMax: 32,
  hashesWaitingMax: 1_000,
  /** Right passwords that a node recognises without the slow check. */
  passwordsKnownMax: 10_000,
  /** Pairs of a host and a user whose wrong passwords are counted. */
  addressesRemembered: 10_000,
  /** Passwords: 512 characters that the configuration takes, in UTF-8. Longer ones are wrong unseen. */
  passwordBytesMax: 2_048,
  /** Parameters in one CONFIG GET, and the bytes of a pattern in it: more than there are parameters, about 10 ms. */
  configPatternsMax: 64,
  configPatternBytesMax: 128,
  /** The longest DEBUG SLEEP: an hour is enough for any test. */
  sleepMsMax: 3_600_000,
  /** Arguments and bytes of a fast command up to which it takes some microseconds: beyond, the slow log and LATENCY
   * want to know how long it took. */
  quickArgumentsMax: 64,
  quickBytesMax: 65_536, // 64 KiB
  /** Entries of the slow log, Redis' slowlog-max-len, and what one entry keeps of its command. */
  slowlogEntries: 128,
  slowlogArguments: 32,
  slowlogArgumentBytes: 128,
  /** What MONITOR shows of the words of one command. */
  monitorLineBytes: 65_536, // 64 KiB
  /** Error codes that INFO errorstats counts separately, as in Redis, and their length: scripts can return any code. */
  errorCodesMax: 128,
  errorCodeBytesMax: 32,
  /** Samples LATENCY HISTORY keeps for an event, as in Redis. */
  latencySamples: 160,
} as const;
