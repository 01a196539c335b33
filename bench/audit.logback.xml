<!-- ZooKeeper's audit log for the benchmarks, with the rotation of its sample configuration. -->
<configuration>
  <appender name="AUDIT" class="ch.qos.logback.core.rolling.RollingFileAppender">
    <File>${AUDIT_FILE}</File>
    <encoder><pattern>%d{ISO8601} %p %c{2}: %m%n</pattern></encoder>
    <rollingPolicy class="ch.qos.logback.core.rolling.FixedWindowRollingPolicy">
      <maxIndex>10</maxIndex>
      <FileNamePattern>${AUDIT_FILE}.%i</FileNamePattern>
    </rollingPolicy>
    <triggeringPolicy class="ch.qos.logback.core.rolling.SizeBasedTriggeringPolicy">
      <MaxFileSize>10MB</MaxFileSize>
    </triggeringPolicy>
  </appender>
  <logger name="org.apache.zookeeper.audit.Slf4jAuditLogger" additivity="false" level="INFO">
    <appender-ref ref="AUDIT"/>
  </logger>
  <root level="OFF"/>
</configuration>
