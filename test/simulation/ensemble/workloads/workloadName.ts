export type WorkloadName =
  | "children"
  | "containers"
  | "counter"
  | "lock"
  | "logins"
  | "persistentWatches"
  | "randomRequests"
  | "sequence"
  | "transfers"
  | "ttl";
