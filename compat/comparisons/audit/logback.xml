<!-- The audit appender from ZooKeeper's conf/logback.xml, enabled. -Daudit.path sets the log file. -->
<configuration>
  <appender name="RFAAUDIT" class="ch.qos.logback.core.rolling.RollingFileAppender">
    <File>${audit.path}</File>
    <encoder><pattern>%d{ISO8601} %p %c{2}: %m%n</pattern></encoder>
    <rollingPolicy class="ch.qos.logback.core.rolling.FixedWindowRollingPolicy">
      <maxIndex>10</maxIndex>
      <FileNamePattern>${audit.path}.%i</FileNamePattern>
    </rollingPolicy>
    <triggeringPolicy class="ch.qos.logback.core.rolling.SizeBasedTriggeringPolicy">
      <MaxFileSize>10MB</MaxFileSize>
    </triggeringPolicy>
  </appender>
  <logger name="org.apache.zookeeper.audit.Slf4jAuditLogger" additivity="false" level="INFO">
    <appender-ref ref="RFAAUDIT"/>
  </logger>
  <root level="OFF"/>
</configuration>
