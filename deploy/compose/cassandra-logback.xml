<!-- Cassandra's log in Docker Compose. To see everything, change WARN to INFO and restart the container. -->
<configuration>
  <appender name="STDOUT" class="ch.qos.logback.core.ConsoleAppender">
    <encoder>
      <pattern>%-5level %date{ISO8601} %logger{0}: %msg%n</pattern>
    </encoder>
  </appender>
  <!-- With a sync window of 2 ms, this would warn about slower syncs every five minutes. -->
  <logger name="org.apache.cassandra.db.commitlog.AbstractCommitLogService" level="ERROR" />
  <root level="WARN">
    <appender-ref ref="STDOUT" />
  </root>
</configuration>
