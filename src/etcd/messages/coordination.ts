/**
 * The protobuf messages of etcd's Watch, Lease, Lock and Election services. Each field is [field number,
 * type]; see schema.ts.
 */
export const coordinationMessages = {
  WatchRequest: {
    create_request: [1, "WatchCreateRequest"],
    cancel_request: [2, "WatchCancelRequest"],
    progress_request: [3, "Nothing"],
  },
  WatchCreateRequest: {
    key: [1, "bytes"],
    range_end: [2, "bytes"],
    start_revision: [3, "int64"],
    progress_notify: [4, "bool"],
    filters: [5, "[]FilterType"],
    prev_kv: [6, "bool"],
    watch_id: [7, "int64"],
    fragment: [8, "bool"],
  },
  WatchCancelRequest: { watch_id: [1, "int64"] },
  WatchResponse: {
    header: [1, "ResponseHeader"],
    watch_id: [2, "int64"],
    created: [3, "bool"],
    canceled: [4, "bool"],
    compact_revision: [5, "int64"],
    cancel_reason: [6, "string"],
    fragment: [7, "bool"],
    events: [11, "[]Event"],
  },
  LeaseGrantRequest: { TTL: [1, "int64"], ID: [2, "int64"] },
  LeaseGrantResponse: {
    header: [1, "ResponseHeader"],
    ID: [2, "int64"],
    TTL: [3, "int64"],
    error: [4, "string"],
  },
  /**
   * A kvorum extension for migrating from etcd: a lease granted by the source cluster. `left` is its
   * remaining TTL in seconds.
   */
  LeaseCopyRequest: { TTL: [1, "int64"], ID: [2, "int64"], left: [3, "int64"] },
  LeaseRevokeRequest: { ID: [1, "int64"] },
  LeaseKeepAliveRequest: { ID: [1, "int64"] },
  LeaseKeepAliveResponse: { header: [1, "ResponseHeader"], ID: [2, "int64"], TTL: [3, "int64"] },
  LeaseTimeToLiveRequest: { ID: [1, "int64"], keys: [2, "bool"] },
  LeaseTimeToLiveResponse: {
    header: [1, "ResponseHeader"],
    ID: [2, "int64"],
    TTL: [3, "int64"],
    grantedTTL: [4, "int64"],
    keys: [5, "[]bytes"],
  },
  LeaseStatus: { ID: [1, "int64"] },
  LeaseLeasesResponse: { header: [1, "ResponseHeader"], leases: [2, "[]LeaseStatus"] },
  LeaderKey: { name: [1, "bytes"], key: [2, "bytes"], rev: [3, "int64"], lease: [4, "int64"] },
  CampaignRequest: { name: [1, "bytes"], lease: [2, "int64"], value: [3, "bytes"] },
  CampaignResponse: { header: [1, "ResponseHeader"], leader: [2, "LeaderKey"] },
  LeaderRequest: { name: [1, "bytes"] },
  LeaderResponse: { header: [1, "ResponseHeader"], kv: [2, "KeyValue"] },
  ResignRequest: { leader: [1, "LeaderKey"] },
  ProclaimRequest: { leader: [1, "LeaderKey"], value: [2, "bytes"] },
  LockRequest: { name: [1, "bytes"], lease: [2, "int64"] },
  LockResponse: { header: [1, "ResponseHeader"], key: [2, "bytes"] },
  UnlockRequest: { key: [1, "bytes"] },
} as const;
