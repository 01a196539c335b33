<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>zabra.compat</groupId>
  <artifactId>apache-zookeeper</artifactId>
  <version>1</version>
  <packaging>pom</packaging>
  <properties>
    <!-- The launcher sets zookeeper.version. -->
    <logback.version>1.3.15</logback.version>
    <jetty.version>9.4.58.v20250814</jetty.version>
    <jetty.servlet.group>org.eclipse.jetty</jetty.servlet.group>
    <jetty.servlet.artifact>jetty-servlet</jetty.servlet.artifact>
  </properties>
  <dependencies>
    <dependency>
      <groupId>org.apache.zookeeper</groupId><artifactId>zookeeper</artifactId><version>${zookeeper.version}</version>
      <!-- Older servers log by log4j; here all of them log by logback. -->
      <exclusions>
        <exclusion><groupId>org.slf4j</groupId><artifactId>slf4j-log4j12</artifactId></exclusion>
        <exclusion><groupId>org.slf4j</groupId><artifactId>slf4j-reload4j</artifactId></exclusion>
      </exclusions>
    </dependency>
    <!-- What the server needs at run time beyond its declared dependencies. -->
    <dependency><groupId>org.xerial.snappy</groupId><artifactId>snappy-java</artifactId><version>1.1.10.5</version></dependency>
    <dependency><groupId>io.dropwizard.metrics</groupId><artifactId>metrics-core</artifactId><version>4.1.12.1</version></dependency>
    <dependency><groupId>commons-cli</groupId><artifactId>commons-cli</artifactId><version>1.5.0</version></dependency>
    <!-- The AdminServer. -->
    <dependency><groupId>org.eclipse.jetty</groupId><artifactId>jetty-server</artifactId><version>${jetty.version}</version></dependency>
    <dependency><groupId>${jetty.servlet.group}</groupId><artifactId>${jetty.servlet.artifact}</artifactId><version>${jetty.version}</version></dependency>
    <dependency><groupId>com.fasterxml.jackson.core</groupId><artifactId>jackson-databind</artifactId><version>2.15.2</version></dependency>
    <dependency><groupId>ch.qos.logback</groupId><artifactId>logback-classic</artifactId><version>${logback.version}</version></dependency>
  </dependencies>
  <profiles>
    <profile>
      <id>metrics</id>
      <dependencies>
        <!-- The newest one in Maven Central; it works with all of 3.9. -->
        <dependency>
          <groupId>org.apache.zookeeper</groupId><artifactId>zookeeper-prometheus-metrics</artifactId><version>3.9.4</version>
        </dependency>
      </dependencies>
    </profile>
    <profile>
      <!-- From 3.10 on, Netty is optional. TLS needs it. The AdminServer needs Jetty 12. -->
      <id>netty</id>
      <activation><property><name>zookeeper.version</name><value>3.10.0</value></property></activation>
      <properties>
        <jetty.version>12.1.12</jetty.version>
        <jetty.servlet.group>org.eclipse.jetty.ee10</jetty.servlet.group>
        <jetty.servlet.artifact>jetty-ee10-servlet</jetty.servlet.artifact>
      </properties>
      <dependencies>
        <dependency><groupId>io.netty</groupId><artifactId>netty-handler</artifactId><version>4.1.130.Final</version></dependency>
        <dependency><groupId>io.netty</groupId><artifactId>netty-transport-native-epoll</artifactId><version>4.1.130.Final</version></dependency>
      </dependencies>
    </profile>
  </profiles>
</project>
