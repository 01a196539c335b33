// The conditions that every message must state before it advises a step that can lose data.

/** A leader is not enough, because it can be this server or depend on this server for its quorum. */
export const resyncCondition =
  "the other voters that are serving and report no corruption form a quorum without this server";

/** A corrupt member does not vote, so a leader that is elected without it replaces its data. */
export const repairFirstHint =
  "first start every member that has data. If they elect no leader, repair each corrupt member with " +
  "zabra doctor";

/** A repaired member votes with the data that it has left. */
export const startOthersFirstHint =
  "Start all other members first, and repair only if they elect no leader, because a repaired member can " +
  "erase the newer writes of a member that is down. If several members are corrupt, run the doctor on each, " +
  "and first repair the one whose intact data has the highest zxid";

export const overrideLimitHint =
  "Never give that file to a quorum of members while another member has more data, even corrupt data, " +
  "because that quorum would erase the data";
