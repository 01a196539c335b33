// Lists each clause in src/ that reads like advice to delete, move, mount or override data, by file. A clause
// is the first five words, as test/unit/tidy/dataAdvice.ts finds them. `<>` stands for a substitution.

/**
 * Maps each clause to a part of the title of the test that follows it. The test stages the situation, does
 * what the text says, restarts twice, and checks the data.
 */
export const testedAdvice: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  "cli/backup/backupCommand.ts": {
    "delete <> from it": "backs up all writes after the state file of a former observer is deleted",
  },
  "cli/backup/restoreCommand.ts": {
    "use --force": "restores what is left of an incomplete backup with --force",
  },
  "cli/backup/retentionAndDeletion.ts": {
    "add --force": "deletes only the named backup with --force",
    "restore the data and take": "once its data is restored and backed up",
    "restore the data if necessary": "once its data is restored and backed up",
    "restore this backup and take": "once its data is restored and backed up",
    "delete an old backup: <>": "keeps the last intact backup if a full volume is freed",
  },
  "cli/backup/takeBackup.ts": {
    "mount the log volume": "serves all writes once the log volume is mounted",
    "mount the server's dataLogDir volume": "is mounted again after a start from the last shutdown",
    "mount the server's current dataLogDir": "once the current log volume replaces a stale one",
  },
  "cli/config/preflightChecks.ts": {
    "create the file <>": "creates a database only once with the initialize file",
  },
  "cli/container/conflicts.ts": {
    "remove the mount of that": "serves the chosen data after the conflicting ${choice} is unmounted",
    "remove the volume that contains": "serves the chosen data after the conflicting ${choice} is unmounted",
    "move the data in <>": "serves Bitnami's data after it is moved to Confluent's volumes",
    "move the logs in <>": "serves Bitnami's data after it is moved to Confluent's volumes",
    "unmount the old directory": "serves Bitnami's data after it is moved to Confluent's volumes",
  },
  "cli/container/confluentChecks.ts": {
    "mount them at /var/lib/zookeeper/data and": "serves all writes after Confluent's log volume is mounted",
    "ZABRA_ACCEPT_MISSING_LOGS=true":
      "serves the last snapshot after one start that accepts the missing logs",
    "--renew-anon-volumes": "volumes are reattached and the anonymous ones renewed",
  },
  "cli/container/dataLocation.ts": {
    "rename the version-2 directories of": "serves the chosen data after the other data is ${choice}",
    "remove its volumes from this": "serves the chosen data after the other data is ${choice}",
    "rename version-2 in the log": "serves the latest logs after the logs of the other image are ${choice}",
    "remove that image's mounts": "serves the latest logs after the logs of the other image are ${choice}",
    "--renew-anon-volumes": "serves the data on named volumes after the anonymous volumes are renewed",
  },
  "cli/container/scaling.ts": {
    "move the contents of its": "adds a server whose unrelated data is moved to a backup directory",
  },
  "cli/container/separateServers.ts": {
    "Replace the version-2 directories of": "forms an ensemble from separate servers with the chosen data",
    "delete <>": "rejoins after the record of its last log is deleted",
  },
  "cli/doctor/configChecks.ts": { "mount its disk or correct": "serves the data once its disk is mounted" },
  "cli/doctor/dataChecks.ts": {
    "restore a backup": "serves a restored backup after a digest mismatch",
    "mv -n": "s are moved with the doctor's command",
    "mount or restore the missing": "serves all writes once the log volume is mounted",
    "delete that znode and create": "resets a sequence counter whose znode is deleted and created again",
  },
  "cli/doctor/directoryChecks.ts": {
    "move the logs before you": "keeps the logs that are moved to a new dataLogDir of a running server",
    "mount the log volume or": "serves all writes once the log volume is mounted",
    "mv -n": "recovers if files next to version-2 are moved with the doctor's command",
    "mount the data volume": "serves the data once its disk is mounted",
    "mount the target disk": "serves the data once the target of a symlink is mounted",
  },
  "cli/doctor/diskSpaceChecks.ts": {
    "delete old files with zabra": "keeps all writes if a full volume is purged with the printed command",
  },
  "cli/doctor/healthChecks.ts": {
    "Delete the znodes that you": "accepts writes again after the subtree that fills the memory is deleted",
  },
  "cli/doctor/peerChecks.ts": {
    "move version-2 out of their": "keeps the memory of a corrupt member that is ahead",
  },
  "cli/doctor/podHints.ts": {
    "remount the transaction log volume": "keeps all writes if a pod without its log volume is",
    "--repair": "pod is repaired with the printed command",
    "trust.empty=true": "keeps all writes after one start of a pod with snapshot.trust.empty",
  },
  "cli/doctor/quorumChecks.ts": {
    "mount any missing volume": "keeps all writes if the log volumes of a majority are mounted late",
    "file named initialize":
      "keeps all writes if the doctor's advice for a majority without logs is followed",
  },
  "cli/doctor/remedy.ts": {
    "--repair": "loses only the writes that the doctor names in a repair",
    "trust.empty=true": "replays all logs after one start with snapshot.trust.empty",
    "Restore the backup if data":
      "gives advice that saves the data if version-2 of a running member was deleted",
    "move the files in <>": "from the leader instead of repairing it",
    "rename it to snapshot.X": "member if the serving members have lost theirs",
  },
  "cli/doctor/reportFormat.ts": {
    "move <> to the backup": "loses only the writes that the doctor names in a repair",
    "truncate <> at offset <>": "loses only the writes that the doctor names in a repair",
  },
  "cli/observe/dataDirectory.ts": {
    "replace its contents with {}": "keeps the observer's data after its corrupt state file is replaced",
    "delete its myid file": "keeps the observer's data after the myid file of a former member is deleted",
  },
  "cli/scaling/bootstrapEnsemble.ts": {
    "mount the log volume": "keeps all writes if the log volumes of a majority are mounted late",
    "clear <> as well so": "syncs after the dataDir of a scaled member without logs is cleared",
  },
  "cli/scaling/copiedVolumes.ts": {
    "copy the file from the": "keeps all writes if a corrupt members.location is",
    "delete the file so that": "keeps all writes if a corrupt members.location is",
  },
  "cli/scaling/kubernetes/kubectlHints.ts": {
    "touch <>": "continues with the last member's data after the printed touch command",
    "resync this server": "keeps all writes if a pod without its log volume is",
  },
  "cli/scaling/problemMessages.ts": {
    "restore the volumes of those": "keeps all writes if the lost volumes of",
    "restore a backup": "serves a backup in a new ensemble after all members lose their data",
  },
  "cli/scaling/replicasFile.ts": {
    "touch <>": "continues with the last member's data after the printed touch command",
    "delete the contents of dataDir": "serves a backup in a new ensemble after all members lose their data",
  },
  "cli/serve/diskFailureRestart.ts": {
    "mount it": "keeps all writes if an unmounted volume is mounted while the member waits",
  },
  "cli/transfer/applyImportOrRestore.ts": {
    "delete it recursively": "recreates a container znode that is deleted as zabra",
    "delete it": "recreates a container znode that is deleted as zabra",
  },
  "core/storage/automaticRepair.ts": {
    "Replace the disk": "recovers from too many repairs after",
    "delete <>/<> to allow further": "recovers from too many repairs after",
  },
  "core/storage/dbAutocreate.ts": {
    "create the file <>": "creates a database only once with the initialize file",
  },
  "core/storage/diskStorage.ts": {
    "Delete old files only with": "keeps all writes if a full volume is purged with the printed command",
  },
  "core/storage/errors.ts": {
    "Restore <> only if you": "with an exact copy",
    "mount that volume at dataLogDir": "rejects the data volume in place of the log volume",
  },
  "core/storage/fileSystem.ts": {
    "Mount or repair the disk": "keeps all writes if a disk that fails during the startup is repaired",
  },
  "core/storage/finalSnapshot.ts": {
    "rename it to <> while": "recovers the last writes from the renamed snapshot of its shutdown",
  },
  "core/storage/findDataFiles.ts": {
    "Mount or repair the disk": "serves the data once the target of a symlink is mounted",
    "move the <>s to <>": "s are moved as the server says",
    "move the <>s from <>":
      "keeps the live logs if both directories have logs and the settings are unchanged",
    "mount its volume again": "keeps all writes if a log volume that disappears at runtime is mounted again",
  },
  "core/storage/misnamedSnapshots.ts": {
    "rename the file to snapshot": "serves a backup that is renamed as the server says",
    "move the file to another": "serves a backup that is renamed as the server says",
  },
  "core/storage/startupRecovery.ts": {
    "mount the log volume": "waits for its logs if dataLogDir",
    "unmount the volume instead": "once the volume that hides them is unmounted",
    "create the file <>": "after one start that accepts the loss of its logs",
    "delete <>": "serves a member's data alone after the printed file is deleted",
    "unmount the volume": "keeps all writes if a volume that hides the logs is unmounted",
    "delete <>/<>": "trusts moved logs after the expected directory ID is deleted",
    "mount the log volume if": "serves all writes once the log volume is mounted",
    "mount it": "is mounted again after a start from the last shutdown",
    "trust.empty=true": "replays all logs after one start with snapshot.trust.empty",
    "restore the snapshot or": "with an exact copy",
  },
  "core/zab/leader/epochAgreement.ts": {
    "copy the value in currentEpoch": "elects a leader after an exhausted acceptedEpoch is reset",
  },
  "core/zab/peer/historyGuard.ts": {
    "move version-2 out of their": "serves the chosen history after the ${choice} data is moved away",
    "Delete the copy when you": "brings back the writes from the copy of data without an identity",
  },
  "core/zab/peer/lookingState.ts": {
    "file named initialize": "keeps the remaining data if one of two empty members gets the initialize file",
    "mount the dataLogDir volume and": "keeps all writes if the log volumes of a majority are mounted late",
  },
  "server/config/dataDirChecks.ts": {
    "mount the directory's volume": "keeps all writes if the log volumes of a majority are mounted late",
    "move the files out of": "syncs after its lost log directory is created",
  },
  "server/config/dataDirResolution.ts": {
    "move the data that does":
      "keeps the data if a dataDir with a comment in its name is resolved as the server says",
    "rename the directory and update":
      "keeps the data if a dataDir with a comment in its name is resolved as the server says",
  },
  "server/config/myid.ts": { "delete the file": "keeps the data if an invalid myid file is deleted" },
  "server/config/serverList.ts": {
    "delete <>": "keeps all writes if an edited list in zoo.cfg is",
    "delete <> on all servers": "serves a copy of the data after the original's member lists are deleted",
  },
  "server/disk/dataDirMountCheck.ts": {
    "copy the data to volumes": "keeps the data that is copied from anonymous volumes to named volumes",
    "restore the backup": "keeps the data of a directory that ends with the server through a backup",
    "move the directory to persistent": "keeps the data that is moved out of a temporary directory",
    "mount the disk": "serves the data once its disk is mounted",
    "mount a volume at that": "keeps the data of a directory that ends with the server through a backup",
  },
  "server/disk/diskFullHints.ts": {
    "zabra purge <>": "keeps all writes if a full volume is purged with the printed command",
  },
  "server/disk/nodeFileSystem.ts": {
    "mount or restore its target": "serves the data once the target of a symlink is mounted",
  },
  "server/disk/serverDisk.ts": {
    "Mount its volume again": "keeps all writes if a log volume that disappears at runtime is mounted again",
    "unmount it or reboot before": "keeps all writes after a reboot drops a failed write from the page cache",
  },
  "server/disk/snapshotAndRestore.ts": {
    "restore from the file (docs/reference/backups.md#restoring-from-a-snapshot-file)":
      "serves a snapshot file on all members after",
  },
  "server/peers/restoreForwarder.ts": {
    "restore from the file (docs/reference/backups.md#restoring-from-a-snapshot-file)":
      "serves a snapshot file on all members after",
  },
};

/** Clauses that are no advice, or that concern settings and files other than a server's data. */
export const unrelatedClauses: Readonly<Record<string, readonly string[]>> = {
  "cli/bench/workloads.ts": ["delete <>"],
  "cli/config/loadCommandConfig.ts": ["move it to SERVER_JVMFLAGS"],
  "cli/console/options.ts": ["move the option to the"],
  "cli/container/bitnami.ts": ["remove <>"],
  "cli/container/configFile.ts": ["mount only one of these", "copy your settings to <>", "mount only one"],
  "cli/container/conflicts.ts": ["remove <>"],
  "cli/container/confluentChecks.ts": ["remove the mount or the"],
  "cli/container/credentialFiles.ts": ["mount the file", "remove -Djava.security.auth.login.config from <>"],
  "cli/container/privileges.ts": ["mount a tmpfs at <>", "mount the directory read-write"],
  "cli/container/separateServers.ts": ["discard it"],
  "cli/container/variables.ts": ["mount the file"],
  "cli/container/zooCfg.ts": ["mount a zoo.cfg that has", "remove the file so that"],
  "cli/doctor/diskSpaceChecks.ts": ["move those files"],
  "cli/doctor/healthChecks.ts": ["move other work off that"],
  "cli/observe/accessControl.ts": ["delete the file to generate"],
  "cli/scaling/copiedVolumes.ts": ["delete the pods: kubectl -n"],
  "cli/scaling/kubernetes/statefulSet.ts": ["mount the service account token"],
  "cli/serve/compareCommand.ts": ["remove it from Apache ZooKeeper's", "restore the file"],
  "cli/transfer/applyImportOrRestore.ts": ["delete <>"],
  "core/auth/sasl/authToLocal.ts": ["remove it"],
  "core/storage/purge.ts": ["purge would delete logs that"],
  "core/zab/quorum/quorumConfig.ts": ["remove it from the group"],
  "server/admin/commandLogging.ts": ["replace all data"],
  "server/admin/commands/snapshotAndRestore.ts": ["restore command failed: <>"],
  "server/config/adminConfig.ts": ["replace all data"],
  "server/config/authConfig.ts": ["remove the setting or set"],
  "server/config/jvmOptionsAndEnv.ts": ["move it to SERVER_JVMFLAGS"],
  "server/config/saslAndJaasConfig.ts": ["rename it and define users"],
  "server/config/startScriptChecks.ts": ["remove them from the script"],
  "server/config/unknownSettings.ts": ["remove it", "move it to the client's"],
  "server/config/zooCfgParser.ts": ["rename it to <>", "remove them if that is"],
  "server/disk/diskFullHints.ts": [
    "delete other files that the",
    "move some of those files",
    "move other files to another",
  ],
  "server/net/listenErrors.ts": ["restore DNS or add the"],
  "server/tls/protocolsAndCiphers.ts": ["remove it"],
  "server/tls/storeContent.ts": ["replace it with a PEM"],
};
