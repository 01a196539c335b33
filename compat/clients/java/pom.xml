<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>zabra.compat</groupId>
  <artifactId>java-client</artifactId>
  <version>1</version>
  <packaging>pom</packaging>
  <properties>
    <client>3.9.7</client>
  </properties>
  <dependencies>
    <dependency>
      <groupId>org.apache.zookeeper</groupId><artifactId>zookeeper</artifactId><version>${client}</version>
      <!-- Older clients bring a logger each; the one below serves all. -->
      <exclusions>
        <exclusion><groupId>org.slf4j</groupId><artifactId>slf4j-log4j12</artifactId></exclusion>
        <exclusion><groupId>log4j</groupId><artifactId>log4j</artifactId></exclusion>
        <exclusion><groupId>ch.qos.logback</groupId><artifactId>logback-classic</artifactId></exclusion>
        <exclusion><groupId>ch.qos.logback</groupId><artifactId>logback-core</artifactId></exclusion>
      </exclusions>
    </dependency>
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-api</artifactId><version>2.0.13</version></dependency>
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-simple</artifactId><version>2.0.13</version></dependency>
    <!-- What the command line of the client needs beyond its declared dependencies. -->
    <dependency><groupId>commons-cli</groupId><artifactId>commons-cli</artifactId><version>1.5.0</version></dependency>
  </dependencies>
  <profiles>
    <profile>
      <!-- From 3.10 on, Netty is optional. TLS needs it. -->
      <id>netty</id>
      <activation><property><name>client</name><value>3.10.0</value></property></activation>
      <dependencies>
        <dependency><groupId>io.netty</groupId><artifactId>netty-handler</artifactId><version>4.1.130.Final</version></dependency>
        <dependency><groupId>io.netty</groupId><artifactId>netty-transport-native-epoll</artifactId><version>4.1.130.Final</version></dependency>
      </dependencies>
    </profile>
  </profiles>
</project>
